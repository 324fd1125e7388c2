package member_test

import (
	"fmt"
	"testing"

	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/monitor/reading"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
)

func TestAlarmForSiblingsLastsAsLongAsTheSiblings(t *testing.T) {
	t.Parallel()
	m := membertest.StartWith(t, "a", func(c *member.Config) { c.Replicas, c.Alarms.Patience = 1, 0.001 })
	membertest.CommitAll(t, m, nil)
	for i := range 25 {
		membertest.Put(t, m, membertest.Key("first"), fmt.Sprint(i))
		membertest.Put(t, m, membertest.Key("second"), fmt.Sprint(i))
	}
	raised := func() bool { return m.Metric(t, "alarm_active", "siblings_growing") == 1 }
	// resolve goes around what the member observes, as a request at another member does.
	resolve := func(name string) {
		w := membertest.WriteOf(membertest.Key(name), "merged")
		r, err := m.Coordinator.Get(t.Context(), replica.Get{Key: w.Key})
		expect.NoError(t, err)
		w.Context = r.Context
		expect.NoError(t, expect.ErrOf(m.Coordinator.Write(t.Context(), w, false)))
	}
	wait.Until(t, "the alarm is raised", raised)
	resolve("first")
	wait.Until(t, "the first key is forgotten", func() bool { return m.Read().Crowded.Keys < 2 })
	expect.Equal(t, "crowded keys", m.Read().Crowded, reading.SiblingStats{Keys: 1, Siblings: 25})
	expect.Equal(t, "the alarm is raised", raised(), true)
	resolve("second")
	wait.Until(t, "the alarm is cleared", func() bool { return !raised() })
}
