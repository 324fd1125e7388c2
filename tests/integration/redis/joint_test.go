package redis_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/process"
	"github.com/ringd/ringd/internal/testing/wait"
)

const (
	jointTotal  = "ringd_transaction_joint_total"
	lockedTotal = "ringd_redis_transactions_total"
)

var threeMembers = []string{"m1", "m2", "m3"}

// total returns the sum of a metric at some members.
func (c cluster) total(t *testing.T, metric string, members ...string) (sum int) {
	t.Helper()
	for _, name := range members {
		n, err := process.Metric(t.Context(), c.Member(name).Endpoints().HTTP, metric)
		expect.NoError(t, err)
		sum += int(n)
	}
	return sum
}

// startJoint starts three members, and returns once the calls of each go into joint writes.
func startJoint(t *testing.T) (c cluster, coordinator string, others []string) {
	c = startWith(t, 3, "")
	for _, name := range threeMembers {
		before := c.total(t, jointTotal, threeMembers...)
		wait.Until(t, "a joint write", func() bool {
			c.once(t, name, fmt.Sprintf("MSET %s:a 1 %[1]s:b 1", name))
			return c.total(t, jointTotal, threeMembers...) > before
		})
	}
	i := slices.IndexFunc(threeMembers, func(name string) bool { return c.total(t, jointTotal, name) > 0 })
	return c, threeMembers[i], slices.Delete(slices.Clone(threeMembers), i, i+1)
}

func TestCallsAcrossKeysetsCommitInJointWrites(t *testing.T) {
	c, coordinator, others := startJoint(t)
	// # stands for a new number in each attempt, because a member may take locks while its pings are late.
	for name, talk := range map[string]string{
		"MSET":             "MSET a# 1 b# 2 => OK\nMGET a# b# => [1 2]",
		"MULTI":            "MULTI => OK\nINCR a# => QUEUED\nRPUSH b# x y => QUEUED\nEXEC => [1 2]",
		"a script":         `EVAL "redis.call('SET', KEYS[1], 1) return redis.call('INCR', 'c#')" 2 a# b# => 1`,
		"a short pipeline": "INCR a# => 1\nINCRBY b# 2 => 2",
		"a long pipeline":  strings.Join(numbered("INCR a#:%d => 1", 100), "\n"),
	} {
		attempt := 0
		wait.Until(t, name+" takes one joint write, and no locks", func() bool {
			attempt++
			joint, locked := c.total(t, jointTotal, coordinator), c.total(t, lockedTotal, threeMembers...)
			c.dial(t, others[0]).Talk(strings.ReplaceAll(talk, "#", fmt.Sprint(":", strings.ReplaceAll(name, " ", ""), attempt)))
			return c.total(t, jointTotal, coordinator) == joint+1 && c.total(t, lockedTotal, threeMembers...) == locked
		})
	}
	t.Run("order", func(t *testing.T) { c.testOrder(t, 3, 200, pipelined, oneByOne) })
}

// Each client increments some keys together, and gets equal counts without a gap.
func TestJointWritesAreAtomicWhenTheCoordinatorFails(t *testing.T) {
	c, coordinator, others := startJoint(t)
	const clients = 8
	var isDone atomic.Bool
	var calls atomic.Int64
	var running sync.WaitGroup
	defer running.Wait()
	defer isDone.Store(true)
	for i := range clients {
		conn := c.dial(t, others[i%2])
		lines := slices.Concat([]string{"MULTI"}, numbered(fmt.Sprint("INCR client", i, ":%d"), 3), []string{"EXEC"})
		running.Go(func() {
			for count := 1; !isDone.Load(); {
				reply := pipelined(conn, lines)[len(lines)-1]
				if strings.HasPrefix(reply, "-UNAVAILABLE") {
					continue
				}
				if n := strconv.Itoa(count); reply != "["+n+" "+n+" "+n+"]" {
					t.Errorf("call %d of client %d: got %s", count, i, reply)
					return
				}
				count++
				calls.Add(1)
			}
		})
	}
	awaitCalls := func(what string) {
		enough := calls.Load() + 5*clients
		wait.Until(t, what, func() bool { return calls.Load() >= enough || t.Failed() })
	}
	awaitJointWrites := func() {
		enough := c.total(t, jointTotal, coordinator) + 5*clients
		wait.Until(t, "joint writes", func() bool { return c.total(t, jointTotal, coordinator) >= enough || t.Failed() })
	}

	awaitJointWrites()
	c.Cut(coordinator)
	awaitCalls("calls while the coordinator is cut off")
	expect.NoError(t, c.Heal(t.Context()))
	awaitJointWrites()
	expect.NoError(t, c.Stop(coordinator))
	awaitCalls("calls while the coordinator is stopped")
	expect.NoError(t, c.Restart(t.Context(), coordinator))
	awaitJointWrites()
}
