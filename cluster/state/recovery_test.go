package state

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// TestOneGenerationBegunTwice: if two members begin the same generation, all rings of the one that counts have
// later epochs than those of the other, however many commands the other has carried out. Vnodes only compare
// epochs.
func TestOneGenerationBegunTwice(t *testing.T) {
	s := movingState(t)
	at := s.Members[memberID(1)].JoinedAt
	begun := func(by ring.MemberID) *State {
		m := someMember(9)
		m.ID = by
		next, err := mustApply(t, s, Command{AddMember: &AddMember{m}}).Recover(by, at)
		if err != nil {
			t.Fatal(err)
		}
		return next
	}
	low, high := begun(ring.MemberID{0: 0x12, 2: 0x0f}), begun(ring.MemberID{0: 0x12, 2: 0x10})
	epoch := low.Ring.Epoch()
	epoch.Number += 1 << 31
	var err error
	if low.Ring, err = low.Ring.WithEpoch(epoch); err != nil {
		t.Fatal(err)
	}
	if !high.NewerThan(low) || high.Ring.Epoch().Compare(epoch) <= 0 {
		t.Errorf("the log that counts has the ring %v, the other one %v", high.Ring.Epoch(), epoch)
	}
	if again, err := high.Recover(memberID(1), at); err != nil || again.Ring.Epoch().Compare(high.Ring.Epoch()) <= 0 || !again.NewerThan(high) {
		t.Errorf("the next generation: %v", err)
	}
}

// TestRecoveredState: a recovery drops moves, numbers later ones far above those that the lost log may have
// given, and believes members that know of starts which only the lost log had counted.
func TestRecoveredState(t *testing.T) {
	s := movingState(t)
	last := s.LastMove
	next, err := s.Recover(memberID(1), s.Members[memberID(1)].JoinedAt)
	if err != nil {
		t.Fatal(err)
	}
	if next.LastMove < last+lostMovesMax || slices.ContainsFunc(next.Moves, func(m replica.Move) bool { return !m.Rebuild }) || !next.NewerThan(s) || s.NewerThan(next) {
		t.Errorf("last move %d, moves %v", next.LastMove, next.Moves)
	}
	start := StartMember{ID: memberID(1), Before: next.Members[memberID(1)].Starts + 3, Nonce: "n", GRPC: "a:1", Weight: 1, WireVersion: 5, Capabilities: capabilitiesOf(5)}
	if _, err := s.Apply(Command{StartMember: &start}); err == nil {
		t.Error("without a recovery, a start that nobody counted was believed")
	}
	after, err := next.Apply(Command{StartMember: &start})
	if err != nil || after.Members[memberID(1)].Starts != start.Before+1 {
		t.Errorf("after a recovery: %v", err)
	}
	unknown := memberID(77)
	mustSay(t, next.CheckKept(unknown), "no surviving member knew of member")
	if err := next.CheckKept(memberID(1)); err != nil {
		t.Error(err)
	}
	broken := next.clone()
	broken.Recovery = nil
	if err := broken.check(); err == nil {
		t.Error("a later generation that nobody began")
	}
}

// TestRecoverRefuses: a generation needs owners, and a member that is in the cluster.
func TestRecoverRefuses(t *testing.T) {
	s := ownedState(t, 3)
	removed := mustApply(t, ownedState(t, 4), Command{RemoveMember: &RemoveMember{ID: memberID(4)}})
	for _, c := range []struct {
		s    *State
		by   byte
		want string
	}{{firstState(t), 1, "no owners yet"}, {s, 9, "not in this cluster"}, {removed, 4, "was removed"}} {
		_, err := c.s.Recover(memberID(c.by), s.Members[memberID(1)].JoinedAt)
		mustSay(t, err, c.want)
	}
}

// TestRecoveryForgetsPlans checks that no staged change or progress count survives a recovery, and that the old
// state is untouched.
func TestRecoveryForgetsPlans(t *testing.T) {
	moving := joined(t, 4)
	moving = mustApply(t, moving, movesOf(moving, false, move(0, 0, 1, 4), move(1, 0, 1, 4)), finish(1))
	for _, s := range []*State{moving, joined(t, 4)} {
		s = mustApply(t, s, change(1, Change{Leave: true}))
		before := encoded(t, s)
		next := mustRecover(t, s, 2)
		if len(next.Staged) > 0 || next.MovesTotal != 0 || next.Revision <= s.Revision || next.Version <= s.Version || next.LastMove != s.LastMove+1<<32 {
			t.Errorf("after the recovery: %+v", next)
		}
		if next.Log() != "2."+memberID(2).String() || !bytes.Equal(before, encoded(t, s)) || s.CheckKept(memberID(77)) != nil {
			t.Errorf("the new log is %q, the old state %+v", next.Log(), s)
		}
	}
}

// TestOrderOfStates checks that the generation decides first, then the member that recovered, then the version.
func TestOrderOfStates(t *testing.T) {
	s := joined(t, 4)
	var ordered []*State // two states of each log
	for _, first := range []*State{s, mustRecover(t, s, 1), mustRecover(t, s, 2), mustRecover(t, mustRecover(t, s, 2), 1)} {
		ordered = append(ordered, first, mustApply(t, first, movesOf(first, false, move(0, 0, 1, 4)), finish(first.LastMove+1), add(5)))
	}
	for i, a := range ordered {
		for j, b := range ordered {
			if a.NewerThan(b) != (i > j) || a.SharesLog(b) != (i/2 == j/2) {
				t.Errorf("states %d and %d: newer %v, same log %v", i, j, a.NewerThan(b), a.SharesLog(b))
			}
		}
	}
}

// TestRecoveryResetsStrictFeeds: if a recovery may have undone a move, positions in a strict type's feed don't count.
func TestRecoveryResetsStrictFeeds(t *testing.T) {
	on := replica.Feed{ID: 7, Retention: time.Hour}
	s := joined(t, 5).clone()
	add := func(bucketType replica.BucketType, feed replica.Feed, sharing replica.Sharing) {
		bucketType.Feed = feed
		bucketType.Sharing = sharing
		s.BucketTypes[bucketType.Name] = bucketType
	}
	add(replica.NewStrictBucketType("strict", 3), on, replica.Sharing{})
	add(replica.NewStrictBucketType("home", 3), on, replica.Sharing{ID: 1, Seed: 1})
	add(replica.NewStrictBucketType("mirror", 3), on, replica.Sharing{ID: 1, Seed: 1, HomeElsewhere: true})
	add(replica.NewStrictBucketType("off", 3), replica.Feed{ID: 7}, replica.Sharing{})
	add(replica.NewStrictBucketType("never-on", 3), replica.Feed{}, replica.Sharing{})
	add(replica.NewBucketType("ordinary", 3), on, replica.Sharing{})
	gone := s.Members[memberID(5)]
	gone.Gone = true
	s.Members[gone.ID] = gone
	gateway := someMember(6)
	gateway.Role = RoleGateway
	s.Members[gateway.ID] = gateway

	recoverWith := func(by byte, reached ...ring.MemberID) *State {
		next, err := s.RecoverWith(memberID(by), reached, time.Time{})
		if err != nil {
			t.Fatal(err)
		}
		return next
	}
	resetIn := func(next *State) (names []string) {
		for name, after := range next.BucketTypes {
			if after.Feed != s.BucketTypes[name].Feed {
				names = append(names, name)
			}
		}
		slices.Sort(names)
		return names
	}
	if got := resetIn(recoverWith(1, memberID(2), memberID(3), memberID(4))); got != nil {
		t.Errorf("all members were reached, and the feeds of %v were reset", got)
	}
	next := recoverWith(1, memberID(2), memberID(4))
	if got := resetIn(next); !slices.Equal(got, []string{"home", "mirror", "strict"}) {
		t.Errorf("a member was not reached, and the feeds of %v were reset", got)
	}
	feed := next.BucketTypes["strict"].Feed
	if feed.Retention != on.Retention {
		t.Errorf("the retention is %v", feed.Retention)
	}
	if recoverWith(3).BucketTypes["strict"].Feed.ID == feed.ID {
		t.Error("two members that recover at once give a feed the same ID")
	}
}
