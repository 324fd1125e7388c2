package limits_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/redistest"
	"github.com/ringd/ringd/internal/testing/wait"
)

func TestWorkAtTheRedisPortCounts(t *testing.T) {
	t.Parallel()
	s := membertest.StartSecured(t)
	admin := s.DialRedis(t, s.Endpoints().Redis, "admin")
	wait.Until(t, "the type for Redis exists", func() bool { return admin.Do("EXISTS k") == "0" })
	// repeated returns format n times, filled with the numbers below n.
	repeated := func(format string, n int) string {
		var all strings.Builder
		for i := range n {
			fmt.Fprintf(&all, format, i)
		}
		return all.String()
	}
	connect := func(t *testing.T, user string) *redistest.Conn {
		s.NewUser(t, user, &ringdv1.Range{}, membertest.ToRead, membertest.ToWrite, membertest.ToList)
		return s.DialRedis(t, s.Endpoints().Redis, user)
	}
	// The metrics come from samples, but at this low load every request is sampled.
	awaitWork := func(t *testing.T, user string, least int) {
		t.Helper()
		wait.For(t, "the work of "+user, func(context.Context) error {
			if got := s.Metric(t, "user_work_total", user); got < least {
				return fmt.Errorf("got %d units, want at least %d", got, least)
			}
			return nil
		})
	}
	awaitRefusal := func(t *testing.T, user string, c *redistest.Conn, command ...string) {
		t.Helper()
		limit := &ringdv1.LimitUserRequest{Name: user, WorkRate: 5}
		expect.NoError(t, expect.ErrOf(ringdv1.NewUserLimitsClient(s.Admin).LimitUser(t.Context(), limit)))
		wait.Until(t, "the limit binds", func() bool { return strings.Contains(c.Call(command...).Text, "work_rate is used up") })
	}

	t.Run("each key of a command", func(t *testing.T) {
		c := connect(t, "reader")
		exists := "EXISTS" + repeated(" {tag}%d", 1000)
		c.Talk(exists + " => 0")
		awaitWork(t, "reader", 999)
		awaitRefusal(t, "reader", c, strings.Fields(exists)...)
	})
	t.Run("PUBLISH", func(t *testing.T) {
		c := connect(t, "publisher")
		topics := &ringdv1.Range{BucketType: "$topics"}
		expect.NoError(t, expect.ErrOf(s.Accounts.Grant(t.Context(), &ringdv1.GrantRequest{User: "publisher", Actions: []ringdv1.Action{membertest.ToWrite}, Range: topics})))
		publish := []string{"PUBLISH", "channel", strings.Repeat("x", 512<<10)}
		c.Call(publish...)
		awaitWork(t, "publisher", 32)
		awaitRefusal(t, "publisher", c, publish...)
	})
	t.Run("KEYS beside a write", func(t *testing.T) {
		admin.Talk("MSET" + repeated(" %d v", 320) + " => OK")
		connect(t, "lister").Talk(`
			MULTI => OK
			SET k v => QUEUED
			KEYS none* => QUEUED
			EXEC => [OK []]`)
		awaitWork(t, "lister", 16)
	})
}
