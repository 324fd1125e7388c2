package limits_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/access/admission"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/redistest"
	"github.com/ringd/ringd/internal/testing/wait"
)

func TestRatesAtTheRedisPort(t *testing.T) {
	t.Parallel()
	s := membertest.StartSecured(t)
	admin := s.DialRedis(t, s.Endpoints().Redis, "admin")
	wait.Until(t, "the type for Redis exists", func() bool { return admin.Do("EXISTS k") == "0" })
	pacer := s.Admitter.Pacer()
	connect := func(t *testing.T, user string, workRate uint32) *redistest.Conn {
		s.NewUser(t, user, &ringdv1.Range{}, membertest.ToRead, membertest.ToWrite)
		limit := &ringdv1.LimitUserRequest{Name: user, WorkRate: workRate}
		expect.NoError(t, expect.ErrOf(ringdv1.NewUserLimitsClient(s.Admin).LimitUser(t.Context(), limit)))
		wait.Until(t, "the limit applies", func() bool { return pacer.HasRate(admission.Ticket{User: user}) == (workRate > 0) })
		return s.DialRedis(t, s.Endpoints().Redis, user)
	}
	refusalsOf := func(user string) uint64 {
		return pacer.Refusals()[admission.Refusal{Limit: admission.WorkRate, BucketType: state.RedisType, User: user}].Total
	}
	begun := func() uint64 { return s.Admitter.Read().Verdicts[admission.Write][admission.Begins] }
	// mustPass sends a pipeline, and expects OK for each command. It must be admitted as at least the given
	// number of requests.
	mustPass := func(t *testing.T, c *redistest.Conn, pipeline []string, requestsMin uint64) {
		t.Helper()
		before := begun()
		c.Send(pipeline...)
		for range pipeline {
			c.Expect("OK")
		}
		if got := begun() - before; got < requestsMin {
			t.Errorf("the pipeline ran as %d requests, want at least %d", got, requestsMin)
		}
	}

	t.Run("a pipeline across tags is slowed down", func(t *testing.T) {
		mustPass(t, connect(t, "across", 20), slices.Repeat([]string{"MSET a 1 b 1 c 1 d 1"}, 20), 20)
		expect.Equal(t, "counted refusals", refusalsOf("across"), 0)
	})
	t.Run("a pipeline on one tag is slowed down", func(t *testing.T) {
		var pipeline []string
		for i := range 160 {
			pipeline = append(pipeline, fmt.Sprintf("SET {t}%d 1", i))
		}
		mustPass(t, connect(t, "tagged", 30), pipeline, 160/30) // none may cost more than the rate
		expect.Equal(t, "counted refusals", refusalsOf("tagged"), 0)
	})
	for name, pair := range map[string][2]string{"WATCH": {"WATCH k", "OK"}, "PUBLISH": {"PUBLISH news hello", "0"}} {
		t.Run(name+" waits for the rate", func(t *testing.T) {
			c := connect(t, strings.ToLower(name), 5)
			c.Send(slices.Repeat(pair[:1], 10)...)
			for range 10 {
				c.Expect(pair[1])
			}
		})
	}
	t.Run("a refused message counts once", func(t *testing.T) {
		c := connect(t, "publisher", 1)
		large := []string{"PUBLISH", "news", strings.Repeat("x", 900_000)}
		c.Call(large...)
		expect.Equal(t, "the second is refused", strings.Contains(c.Call(large...).Text, "work_rate is used up"), true)
		refusal := admission.Refusal{Limit: admission.WorkRate, BucketType: account.TopicsType, User: "publisher"}
		expect.Equal(t, "counted refusals", pacer.Refusals()[refusal].Total, 1)
	})
	t.Run("a refused command counts once", func(t *testing.T) {
		c := connect(t, "refused", 1)
		large := "EXISTS {t}first" + strings.Repeat(" {t}k", 1000)
		c.Do(large)
		expect.Equal(t, "the second is refused", strings.Contains(c.Do(large), "work_rate is used up"), true)
		expect.Equal(t, "counted refusals", refusalsOf("refused"), 1)
	})
	t.Run("request_rate counts each transaction of a pipeline", func(t *testing.T) {
		c := connect(t, "counted", 0)
		limited := &ringdv1.BucketType{Name: state.RedisType, RequestRate: new(uint32(1000))}
		expect.NoError(t, expect.ErrOf(ringdv1.NewAdminClient(s.Admin).UpdateBucketType(t.Context(), &ringdv1.UpdateBucketTypeRequest{BucketType: limited})))
		wait.Until(t, "the limit applies", func() bool { return pacer.HasRate(admission.Ticket{BucketType: state.RedisType}) })
		mustPass(t, c, slices.Repeat([]string{"MSET a 1 b 1"}, 20), 20)
	})
}
