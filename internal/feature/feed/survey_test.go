package feed

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
)

func (b bench) survey() GroupReport {
	b.Helper()
	survey, err := b.groups().Survey(b.Context())
	b.must(err)
	return survey
}

// lists checks the groups of a survey. Each is described by its type, name, bucket, and why it is refused.
func (b bench) lists(want ...string) GroupReport {
	b.Helper()
	survey := b.survey()
	var got []string
	for _, g := range survey.Groups {
		if g.IsBucketUnknown {
			g.Bucket = "(unknown)"
		}
		got = append(got, strings.TrimSpace(fmt.Sprintf("%s %s %s %s", g.Type, g.Name, g.Bucket, g.Refused)))
	}
	if !slices.Equal(got, want) {
		b.Fatalf("the groups are %q, want %q", got, want)
	}
	return survey
}

func TestSurvey(t *testing.T) {
	const day = 24 * time.Hour
	onBench(t, "lag", func(b bench) {
		is := func(lag, expiresIn time.Duration, readers int) {
			b.Helper()
			if g := b.lists("t g shop").Groups[0]; g.Lag.Truncate(time.Hour) != lag || g.ExpiresIn.Round(time.Hour) != expiresIn || g.Readers != readers {
				b.Errorf("got %+v; want %v, %v, %d", g, lag, expiresIn, readers)
			}
		}
		b.set(replica.Key{Type: state.FeedGroupsType, Bucket: "g", Key: "t"}, []byte("a user's key"))
		b.lists()
		b.gets(shop, 0)
		keys := b.keysOf(b.T, "g")
		stuck := b.values[keys.key(5).name()]
		time.Sleep(3 * time.Hour)
		is(3*time.Hour, day-3*time.Hour, 0)
		r := b.join(shop, true)
		time.Sleep(storeEvery + time.Second)
		is(0, day, 1)
		b.must(r.finish(b.T))
		b.set(keys.key(5).name(), stuck)
		is(3*time.Hour, day-3*time.Hour, 0)
		b.setFeed("t", replica.Feed{ID: 1, Retention: 2 * day})
		is(3*time.Hour, day-3*time.Hour, 0)
		b.setFeed("t", replica.Feed{ID: 1, Retention: 4 * time.Hour})
		is(3*time.Hour, time.Hour, 0)
		time.Sleep(time.Hour)
		b.lists("t g shop " + whyExpired)
		b.set(keys.key(5).name(), []byte("?"))
		b.lists("t g shop " + whyCorrupt)
		b.setFeed("t", replica.Feed{ID: 1})
		b.lists("t g shop " + whySwitchedOff)
	})
	onBench(t, "start of an earlier release", func(b bench) {
		b.set(oldKey(0), replica.AppendPosition(nil, replica.Position{}))
		if g := b.lists("t g (unknown)").Groups[0]; g.Lag != 0 || g.ExpiresIn != day {
			b.Errorf("got %+v", g)
		}
		b.changeState(func(agreed *state.State) { delete(agreed.BucketTypes, state.FeedGroupsType) })
		b.lists()
	})
	onBench(t, "hashed keys that were left behind", func(b bench) {
		b.leaveOldGroup()
		time.Sleep(time.Hour)
		b.gets(shop, 0)
		if g := b.lists("t g shop").Groups[0]; g.Lag > time.Minute {
			b.Errorf("got %+v", g)
		}
	})
	onBench(t, "groups of an earlier release", func(b bench) {
		b.leaveOldGroup()
		time.Sleep(time.Hour)
		if g := b.lists("t g (unknown)").Groups[0]; g.Lag != time.Hour {
			b.Errorf("got %+v", g)
		}
		b.leaveRegisteredOldGroup()
		b.leaveOldGroupOf("")
		b.register("")
		time.Sleep(time.Hour)
		if g := b.lists("t g", "t g shop").Groups[1]; g.Lag.Round(time.Hour) != time.Hour {
			b.Errorf("got %+v", g)
		}
		deleteUnknown := func(want bool) {
			b.Helper()
			if found, err := b.groups().DeleteUnknown(b.Context(), "t", "g"); found != want || err != nil {
				b.Errorf("got %v, %v; want %v", found, err, want)
			}
		}
		deleteUnknown(false)
		b.set(strictKey{nil, registryBucket, "t"}.name(), nil)
		b.gets(inBucket("new"), 0)
		b.switchOffAndOn()
		deleteUnknown(true)
		b.lists("t g  "+whySwitchedOff, "t g new "+whySwitchedOff)
		b.hasKeys(2 * keysOfGroup)
	})
	// Some pages are exactly full, and some have only deleted keys.
	for pageSize := 1; pageSize <= 6; pageSize++ {
		onBench(t, fmt.Sprint("pages of ", pageSize), func(b bench) {
			b.pageSize = pageSize
			for _, name := range []string{"a", "b", "c", "d", "x", "z"} {
				b.gets(named(name), 0)
				b.delete(named(name), admin, true)
			}
			b.gets(GroupID{Type: "u", Name: "a"}, 0)
			b.gets(named("z"), 0)
			b.restore(RestoreInfo{Groups: []GroupID{shop}, AreNamesUnknown: true, SparesExisting: true}, 1, true)
			time.Sleep(time.Hour)
			if s := b.lists("t g shop "+whyRestored, "t z shop", "u a"); s.Groups[1].Lag < time.Hour || !slices.Equal(s.RefusingNew, []string{"t"}) {
				b.Errorf("got %+v", s)
			}
			b.hasKeys(2 * keysOfGroup)
		})
	}
}

func TestWatcherKeepsUpWithTheRetention(t *testing.T) {
	onBench(t, "", func(b bench) {
		var w GroupMonitor
		member, isInCharge := &streamOf{store: b.store}, true
		go w.Run(b.Context(), member.groups(), func() (is bool) {
			b.locked(func() { is = isInCharge })
			return is
		})
		after := func(d time.Duration, want int) {
			b.Helper()
			time.Sleep(d)
			if synctest.Wait(); len(w.Groups()) != want {
				b.Errorf("the watcher has %v; want %d groups", w.Groups(), want)
			}
		}
		after(2*time.Second, 0)
		b.gets(shop, 0)
		after(50*time.Second, 0)
		after(12*time.Second, 1)
		b.setFeed("u", replica.Feed{ID: 1, Retention: time.Minute})
		b.gets(named("h"), 0)
		after(5*time.Second, 2)
		member.cut()
		after(time.Minute, 2)
		if g := w.Groups()[1]; g.Lag < 55*time.Second || g.Lag+g.ExpiresIn != 24*time.Hour {
			b.Errorf("after a minute without a survey: %+v", g)
		}
		b.locked(func() { isInCharge = false })
		after(time.Second, 0)
	})
}
