package state

import (
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
)

var someFeed = replica.Feed{ID: 7, Retention: time.Hour}

func withFeed(t replica.BucketType, feed replica.Feed) *replica.BucketType {
	t.Feed = feed
	return &t
}

func setFeed(s *State, name string, feed replica.Feed) Command {
	return Command{UpdateBucketType: withFeed(s.BucketTypes[name], feed)}
}

// A member of a release without feeds is never in a cluster that has or had one.
func TestFeedExcludesOlderMembers(t *testing.T) {
	s := mustApply(t, firstState(t), add(2))
	s = mustApply(t, s, saying(s, 1, 6), saying(s, 2, 5))
	for _, c := range []Command{setFeed(s, "default", someFeed), {CreateBucketType: withFeed(*bucketType("new", 1), someFeed)}} {
		_, err := s.Apply(c)
		mustSay(t, err, "first upgrade "+someMember(2).Name)
	}

	s = mustApply(t, s, saying(s, 2, 6))
	for _, feed := range []replica.Feed{someFeed, {ID: someFeed.ID}} {
		s = mustApply(t, s, setFeed(s, "default", feed))
		_, err := s.Apply(saying(s, 2, 5))
		mustSay(t, err, "upgrade it")
		joiner := someMember(3)
		joiner.Capabilities = capabilitiesOf(5).With(capabilityStrict)
		_, err = s.Apply(Command{AddMember: &AddMember{Member: joiner}})
		mustSay(t, err, "upgrade it")
	}
}

func TestFirstFeedCreatesTheTypeForGroups(t *testing.T) {
	before := firstState(t)
	before = mustApply(t, before, saying(before, 1, 6))
	s := mustApply(t, before, setFeed(before, "default", someFeed))
	if got, want := s.BucketTypes[FeedGroupsType], replica.NewStrictBucketType(FeedGroupsType, s.Ring.Replicas()); got != want {
		t.Errorf("the type for groups is %+v", got)
	}
	if _, exists := before.BucketTypes[FeedGroupsType]; exists {
		t.Error("the earlier state has the type for groups")
	}
	_, err := s.Apply(setFeed(s, FeedGroupsType, someFeed))
	wantField(t, "a feed of the type for groups", err, "feed_retention")

	taken := mustApply(t, before, Command{CreateBucketType: bucketType(FeedGroupsType, 1)})
	_, err = taken.Apply(setFeed(taken, "default", someFeed))
	mustSay(t, err, FeedGroupsType, "strict")

	for _, feed := range []replica.Feed{{Retention: time.Hour}, {ID: 7, Retention: replica.FeedRetentionMin - 1}, {ID: 7, Retention: replica.FeedRetentionMax + 1}} {
		_, err := before.Apply(setFeed(before, "default", feed))
		wantField(t, "an invalid feed", err, "feed_retention")
	}
}
