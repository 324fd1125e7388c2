package pass_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/feature/site/pass"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// standbyOf makes a line go one way, and has its receiver count.
func standbyOf(main *site) func(*pass.Config) {
	return func(c *pass.Config) {
		onlyFrom(main)(c)
		if c.Role, c.Counts, c.CountsForeign = pass.Sender, c.Receives, c.Receives; c.Receives {
			c.Role = pass.Receiver
		}
	}
}

// askedAt has an operator at a site ask for the n-th comparison.
func askedAt(s *site, n uint64) func(*pass.Config) {
	return func(c *pass.Config) {
		if c.ClusterID == s.name {
			c.CompareAsked = n
		}
	}
}

// follow runs a line from main for a minute, and returns this site's end.
func (s *site) follow(main *site, change ...func(*pass.Config)) *end {
	line := s.link(main, append(change, standbyOf(main))...)
	s.run()
	line.cut()
	return line
}

// mend runs a line that mends the site which only receives from main. It returns the new, changed, deleted and foreign keys.
func (s *site) mend(other, main *site, how pass.MendMode) string {
	s.t.Helper()
	line := s.link(other, standbyOf(main), func(c *pass.Config) {
		c.Sends, c.Receives, c.Counts, c.Verifies, c.Mend = false, false, false, c.ClusterID == s.name, how
	})
	s.run()
	line.cut()
	v := line.Verdict()
	if v.CellsLeft > 0 || v.Err != nil {
		s.t.Fatalf("the mend has not ended: %+v", v)
	}
	return fmt.Sprint(v.Found.ByEffect, v.Found.Foreign)
}

func (s *site) replace(name string, w replica.Write) {
	w.Key, w.Context = key(name), causal.Context{Seen: s.read(name).Context}
	s.ask(s.partition(name), replica.Coordinate{Write: w})
}

// divergedSites returns a standby that has deleted two keys of the main site, changed one, and added one.
func divergedSites(t *testing.T) (main, standby *site) {
	w := newWorld(t)
	main, standby = w.site("main", 8), w.site("standby", 16)
	for i := range 30 {
		main.add(fmt.Sprint("k", i), "main")
	}
	standby.follow(main)
	standby.erase("k0")
	standby.replace("k1", replica.Write{Delete: true})
	standby.replace("k2", replica.Write{Value: []byte("standby")})
	standby.add("own", "standby")
	return main, standby
}

func TestAComparisonCountsWhatItCannotMend(t *testing.T) {
	main, standby := divergedSites(t)
	for _, step := range []string{"a comparison", "a line without one"} {
		line := standby.follow(main)
		if got := line.Status().Counts; got != (pass.Counts{KeysDiffering: 4}) {
			t.Errorf("after %s: %+v", step, got)
		}
	}
}

func TestAComparisonIsAskedForAtEitherEnd(t *testing.T) {
	w := newWorld(t)
	main, standby := w.site("main", 8), w.site("standby", 8)
	standby.follow(main)
	for i, asker := range []*site{main, standby, main, standby} {
		for _, want := range []int64{8, 0} {
			if got := standby.follow(main, askedAt(asker, uint64(i+1))).other.Status().Comparisons; got != want {
				t.Errorf("request %d, at %s: %d comparisons, want %d", i+1, asker.name, got, want)
			}
		}
	}
}

func TestAMendDiscardsOnlyTheReceiversWrites(t *testing.T) {
	for _, isPush := range []bool{false, true} {
		main, standby := divergedSites(t)
		caller, other := standby, main
		if isPush {
			caller, other = main, standby
		}
		// The goals of this line cover the standby's own writes too, because the sender learns what the standby knows.
		main.replace("k1", replica.Write{Value: []byte("main")})
		main.replace("k2", replica.Write{Value: []byte("main")})
		standby.follow(main)
		standby.replace("k1", replica.Write{Delete: true})
		// These differ, and none of them is a write of the standby's clients.
		main.add("late", "main")
		main.replace("k3", replica.Write{Delete: true})
		main.replace("k4", replica.Write{Value: []byte("later")})
		for _, step := range []struct {
			how  pass.MendMode
			want string
		}{{pass.MendDryRun, "[1 1 2] 0"}, {pass.MendNow, "[1 1 2] 0"}, {pass.MendDryRun, "[0 0 0] 0"}} {
			if got := caller.mend(other, main, step.how); got != step.want {
				t.Errorf("found %s, want %s", got, step.want)
			}
		}
		if got := standby.follow(main, askedAt(caller, 1)).Status().Counts; got != (pass.Counts{}) {
			t.Errorf("after the mend: %+v", got)
		}
		standby.meet(main)
		for _, s := range []*site{main, standby} {
			for name, want := range map[string]string{"k0": "main", "k1": "main", "k2": "main", "k3": "", "k4": "later", "late": "main", "own": ""} {
				s.shows(name, want)
			}
		}
	}
}

func TestExpiredValuesDoNotDiffer(t *testing.T) {
	w := newWorld(t)
	main, standby := w.site("main", 8), w.site("standby", 8)
	main.replace("k", replica.Write{Value: []byte("v"), Expiry: w.now.Add(90 * time.Second).UnixMilli()})
	standby.follow(main)
	w.run()
	standby.ask(standby.partition("k"), replica.Coordinate{Write: shared.Sweep(key("k"), standby.read("k").Context)})
	standby.shows("k", "")
	if got := standby.mend(main, main, pass.MendDryRun); got != "[0 0 0] 0" {
		t.Errorf("found %s", got)
	}
}

func TestAMendLeavesWhatALinkHasBrought(t *testing.T) {
	w := newWorld(t)
	main, standby, third := w.site("main", 8), w.site("standby", 8), w.site("third", 8)
	third.add("adopted", "third")
	standby.follow(third)
	third.add("on its way", "third")
	line := standby.link(third, standbyOf(third))
	line.other.holds = func(m replica.Message) bool {
		goal, ok := m.(replica.AdoptGoal)
		return ok && goal.Incarnation != 0
	}
	w.run()
	line.cut()
	if got := standby.mend(main, main, pass.MendNow); got != "[2 0 0] 2" {
		t.Errorf("found %s", got)
	}
	standby.shows("adopted", "third")
	standby.shows("on its way", "third")
}

// The third site stands for a main site that has lost its writes. A mend would bring back the values that they have removed.
func TestAMendUndoesNoWriteThatTheStandbyHasReplaced(t *testing.T) {
	w := newWorld(t)
	main, standby, third := w.site("main", 8), w.site("standby", 8), w.site("third", 8)
	for _, name := range []string{"replaced", "forgotten", "forgotten and written"} {
		main.add(name, "main")
	}
	third.follow(main)
	standby.follow(main)
	third.replace("replaced", replica.Write{Value: []byte("third")})
	third.erase("forgotten")
	third.erase("forgotten and written")
	standby.follow(third)
	standby.replace("replaced", replica.Write{Value: []byte("standby")})
	standby.add("forgotten and written", "standby")
	if got := standby.mend(main, main, pass.MendNow); got != "[0 2 1] 3" {
		t.Errorf("found %s", got)
	}
	standby.shows("replaced", "standby")
	standby.shows("forgotten", "")
	standby.shows("forgotten and written", "standby")
}
