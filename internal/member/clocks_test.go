package member

import (
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/clock"
	"github.com/ringd/ringd/ring"
)

// TestExpiredByTheClocks: a value is deleted for good only if it has expired by more than one member's clock. A
// member whose clock differs warns of that, and deletes nothing.
func TestExpiredByTheClocks(t *testing.T) {
	now := clock.Now()
	const right, hour = time.Duration(0), time.Hour
	for _, c := range []struct {
		name    string
		members int
		others  []time.Duration // ahead of this member's clock
		deletes bool
		by      time.Duration // from this member's clock
		correct time.Duration
		warns   string
	}{
		{"alone", 1, nil, true, 0, 0, ""},
		{"all agree", 3, []time.Duration{right, time.Second}, true, 0, 0, ""},
		{"the others are a little behind", 3, []time.Duration{-time.Second, -time.Second}, true, -time.Second, 0, ""},
		{"another is wrong", 3, []time.Duration{right, hour}, true, 0, 0, ""},
		{"ahead", 3, []time.Duration{-hour, -hour}, false, 0, -hour, "1h0m0s ahead of those of the others"},
		{"behind", 3, []time.Duration{hour, hour}, false, 0, hour, "1h0m0s behind those of the others"},
		{"two that differ", 2, []time.Duration{hour}, false, 0, 0, "the clocks of 2 members don't agree"},
		{"three that differ", 3, []time.Duration{hour, -hour}, false, 0, 0, "the clocks of 3 members don't agree"},
		{"the others are a little ahead", 3, []time.Duration{time.Second, time.Second}, true, 0, 0, ""},
		{"far from a median without a majority", 3, []time.Duration{hour, 2 * hour}, false, 0, 0, "don't agree"},
		{"cut off from the only other", 2, nil, false, 0, 0, ""},
		{"cut off", 3, nil, false, 0, 0, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			agreed := &state.State{Members: make(map[ring.MemberID]state.Member)}
			for i := range c.members {
				agreed.Members[ring.MemberID{byte(i)}] = state.Member{}
			}
			agreed.Members[ring.MemberID{99}] = state.Member{Gone: true}
			var all clock.Comparison
			for i, ahead := range c.others {
				all.Note(string(rune('a'+i)), now.Add(ahead), now)
			}
			v := all.Judge(now)
			by, deletes := expiredBy(v, agreed)
			if deletes != c.deletes || (deletes && !by.Equal(now.Add(c.by))) {
				t.Errorf("deletes %v, what expired by %v; want %v, %v", deletes, by.Sub(now), c.deletes, c.by)
			}
			if got := correctionOf(v); got != c.correct {
				t.Errorf("values expire by a clock that is %v ahead of this member's, want %v", got, c.correct)
			}
			if got := clockWarning(v); (got == "") != (c.warns == "") || !strings.Contains(got, c.warns) {
				t.Errorf("warning %q, want %q", got, c.warns)
			}
		})
	}
}

// A member that starts while the only other one is down tells its upkeep so, and lets it delete no expired values.
func TestUpkeepOfAMemberThatIsAlone(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 2)
	a, b := c.members[0], c.members[1]
	until(t, "both clocks are known", func() bool {
		_, deletes := a.keeper.newLook().ExpiredBy()
		return deletes
	})
	stop(t, b)
	stop(t, a)
	config := a.config
	config.StartWithin = 0
	look := startConfig(t, config).keeper.newLook()
	_, deletes := look.ExpiredBy()
	equal(t, "deletes expired values", deletes, false)
	equal(t, "the other member is up", look.Up(b.coord.self), false)
	equal(t, "overloaded", look.Overloaded, false)
}
