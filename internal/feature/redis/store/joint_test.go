package store

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/internal/feature/txn/hold"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/txn"
	"github.com/ringd/ringd/ring"
)

// coordinator is the member that commits joint writes. It is not the first owner.
const coordinator = 2

// withJointWrites is inCluster for a cluster that allows joint writes.
func withJointWrites(t *testing.T, test func(*cluster)) {
	inCluster(t, func(c *cluster) {
		c.change(func(s *state.State) { s.HasJointWrites = true })
		test(c)
	})
}

// JointCoordinator pretends that the key "elsewhere" has other owners.
func (m *member) JointCoordinator(keys []replica.Key) (ring.MemberID, bool) {
	haveSameOwners := !slices.Contains(keys, keyset.Of(command.Key{Name: "elsewhere"}).Key())
	return m.members[coordinator].ID(), m.State().HasJointWrites && haveSameOwners
}

func (m *member) WriteJointly(t *replica.Transact, deadline time.Time) (*replica.TransactAnswer, error) {
	if err := m.pass(beforeWrite); err != nil || time.Now().After(deadline) {
		return nil, nil
	}
	answer := m.carryOutJointly(t)
	if err := m.pass(afterWrite); err != nil {
		return nil, txn.WithOutcome(err, true)
	}
	return answer, nil
}

func (c *cluster) carryOutJointly(t *replica.Transact) *replica.TransactAnswer {
	c.mu.Lock()
	defer c.mu.Unlock()
	answer := new(replica.TransactAnswer)
	for i, condition := range t.Conditions {
		if !condition.Holds(c.objectLocked(condition.Key).State()) {
			answer.Failed = append(answer.Failed, i)
			return answer
		}
	}
	for _, op := range t.Operations {
		c.storeLocked(op.Write)
		answer.States = append(answer.States, &causal.Sibling{State: &causal.State{Version: c.mu.version}})
	}
	return answer
}

// expectJoint is like expect, and also checks how many calls joint writes have committed.
func (c *cluster) expectJoint(lines, want string, calls int64) {
	c.Helper()
	before := c.jointCalls.Load()
	c.expect(lines, want)
	c.equal("joint calls of "+lines, c.jointCalls.Load()-before, calls)
}

// atCoordinator calls f, once, when the coordinator reaches a point.
func (c *cluster) atCoordinator(where point, f func() error) {
	var hasBeenThere atomic.Bool
	c.setFault(func(member int, at point) error {
		if member != coordinator || at != where || hasBeenThere.Swap(true) {
			return nil
		}
		return f()
	})
}

func TestWhichCallsCommitInAJointWrite(t *testing.T) {
	withJointWrites(t, func(c *cluster) {
		c.expectJoint("mset a 1 b 2", "OK", 1)
		c.equal("its writes", c.writes.Load(), int64(2))
		c.expectJoint("incr a; get b; rpush l x y", "2 2 2", 1)
		c.expectJoint("lmove l m left left", "x", 1)
		c.expectJoint("blpop empty l 0", "l y", 1)
		c.expectJoint("eval return(redis.call('incr','c')) 2 a b", "1", 1)
		c.expectJoint("msetnx a 0 new 0", "0", 1)

		c.expectJoint("incr a; incr {a}b", "3 1", 0)
		c.expectJoint("incr a; incr elsewhere", "4 1", 0)
		c.expectJoint("eval return(redis.call('incr','elsewhere')) 2 a b", "2", 0)
		c.expectJoint("incr a; incr b; publish news x", "5 3 1", 0)
		c.expectJoint("incr a; setrange large 40000 x", "6 40001", 0)
		c.expectJoint("incr a; strlen large", "7 40001", 0)
		c.expectJoint("mget a b c new", "7 3 1 nil", 0)
	})
}

func TestAJointWriteSeesWatchesAndExpiry(t *testing.T) {
	withJointWrites(t, func(c *cluster) {
		watch := callOf("watch w")
		c.carryOut(gateway, watch)
		exec := func() string {
			call := callOf(countBoth)
			call.Watches = watch.Watches
			return c.carryOut(gateway, call)
		}
		c.equal("before a change", exec(), "1 1")
		c.expectJoint("set x 1 px 1000; set w 1 px 1000", "OK OK", 1)
		c.equal("after a change", exec(), "aborted")
		time.Sleep(2 * time.Second)
		c.expectJoint("incr w; incr a", "1 2", 1)
		time.Sleep(time.Minute)
		c.equal("the keysets that are left", len(c.liveKeys()), 3)
	})
}

func TestAJointWriteDependsOnTheKeysThatItOnlyReads(t *testing.T) {
	for _, first := range []string{"set source old", "del source"} {
		withJointWrites(t, func(c *cluster) {
			c.do(gateway, first)
			c.atCoordinator(beforeWrite, func() error {
				c.equal("the write in between", c.do(gateway, "set source new"), "OK")
				return nil
			})
			c.expectJoint("incr a; get source", "1 new", 1)
		})
	}
}

func TestAJointWriteTakesEffectOnce(t *testing.T) {
	lose := func() error { return errLost }
	freeze := func(d time.Duration) func() error {
		return func() error {
			time.Sleep(d)
			return nil
		}
	}
	for name, f := range map[string]struct {
		at    point
		fault func() error
	}{
		"it is left out":         {beforeWrite, lose},
		"its outcome is unknown": {afterWrite, lose},
		"it comes late":          {beforeWrite, freeze(keyset.WriteWithin / 2)},
		"its answer comes late":  {afterWrite, freeze(time.Minute)},
	} {
		withJointWrites(t, func(c *cluster) {
			c.atCoordinator(f.at, f.fault)
			c.equal(name, c.do(gateway, countBoth), "1 1")
			c.equal(name, c.do(gateway, "del a b"), "2")
			time.Sleep(2 * time.Minute)
			c.equal(name, c.do(gateway, "mget a b"), "nil nil")
		})
	}
}

// The member's ordinary batches for the keyset must not replace the stored result of the joint write.
func TestALostAnswerOfTheCoordinatorIsFoundAfterOtherWrites(t *testing.T) {
	withJointWrites(t, func(c *cluster) {
		var isLost atomic.Bool
		c.setFault(func(_ int, at point) error {
			if at != afterForward || isLost.Swap(true) {
				return nil
			}
			c.equal("the write in between", c.do(gateway, "incr a"), "2")
			return errLost
		})
		c.equal("the call", c.do(gateway, countBoth), "1 1")
		c.expect("mget a b", "2 1")
	})
}

func TestAJointWriteKeepsLocksQuotasAndHolds(t *testing.T) {
	withJointWrites(t, func(c *cluster) {
		id := keyset.Of(command.Key{Name: "a"})
		holder := replica.Transaction{ID: 1, Lease: time.Second, Primary: keyset.Of(command.Key{Name: "p"}).Key()}
		_, err := c.members[0].store.take(id, keyset.Step{Kind: keyset.StepLock, Transaction: holder, Names: []string{"a"}}, time.Now().Add(time.Second))
		c.must(err)
		c.expectJoint("incr {a}other; incr c", "1 1", 1)
		c.equal("the keyset is marked", slices.Equal(storedIn(c.liveKeys()[id.Key()]).meta, replica.UnsettledGroup), true)
		c.expectJoint(countBoth, "1 1", 0)

		held := callOf(countBoth)
		held.Hold = new(hold.Gate)
		held.HeldFor = hold.For
		held.Hold.Begin()
		began := time.Now()
		c.equal("during a backup", c.carryOut(gateway, held), "2 2")
		c.equal("it has waited", time.Since(began) >= hold.For, true)

		pipeline := c.clientThatGivesWay(countBoth).call
		pipeline.Hold = new(hold.Gate)
		pipeline.HeldFor = hold.For
		pipeline.Hold.Begin()
		c.equal("a pipeline waits before its admission", pipeline.WritesAcrossKeysets(), false)
		c.equal("a pipeline during a backup", c.carryOut(gateway, pipeline), "aborted")

		c.isOverQuota.Store(true)
		c.expectWords("mset x 1 y 1", "used up")
		c.expect("del a b", "2")
	})
}

func TestAJointWriteWakesBlockedClients(t *testing.T) {
	for _, lines := range []string{"SET a 1; RPUSH q x", "RPUSH q x; SET z 1", "RENAME full q", "LMOVE full q LEFT LEFT"} {
		withJointWrites(t, func(c *cluster) {
			c.fill("RPUSH full x")
			cl := c.block(gateway, "BLPOP q 60")
			c.fill(lines)
			c.equal(lines, cl.got(), "q x")
			c.equal("joint calls", c.jointCalls.Load(), int64(1))
		})
	}
}

func TestTheCallsOfAllMembersShareJointWrites(t *testing.T) {
	withJointWrites(t, func(c *cluster) {
		const clients = 50
		var running sync.WaitGroup
		replies := make([]string, clients)
		for i := range clients {
			running.Go(func() {
				replies[i] = strings.Fields(c.do(i%len(c.members), fmt.Sprintf("incr own%d; incr hot", i%7)))[1]
			})
		}
		running.Wait()
		slices.Sort(replies)
		c.equal("different counts", len(slices.Compact(replies)), clients)
		c.expect("get hot", fmt.Sprint(clients))
		c.equal("joint calls", c.jointCalls.Load(), int64(clients))
		c.equal("most have shared a commit", c.sharedCommits.Load() > clients/2, true)
	})
}

func TestJointWritesStarveNoSingleCommand(t *testing.T) {
	withJointWrites(t, func(c *cluster) {
		c.setFault(func(member int, at point) error {
			if member == 0 && at == beforeWrite { // the runner is slower than a joint write
				time.Sleep(10 * time.Millisecond)
			}
			return nil
		})
		var isDone atomic.Bool
		var running sync.WaitGroup
		running.Go(func() {
			for !isDone.Load() {
				c.do(gateway, "set a 1; set b 1")
			}
		})
		began := time.Now()
		c.expect("incr {a}count", "1")
		c.equal("it was quick", time.Since(began) < 100*time.Millisecond, true)
		isDone.Store(true)
		running.Wait()
		time.Sleep(2 * yieldFor)
		c.expectJoint("mset a 2 b 2", "OK", 1)
	})
}

func TestACallWithoutLocksNeedsAJointWrite(t *testing.T) {
	withJointWrites(t, func(c *cluster) {
		for lines, want := range map[string]string{countBoth: "1 1", "incr c; incr elsewhere": "aborted"} {
			call := c.clientThatGivesWay(lines).call
			call.TakesNoLocks = true
			c.equal(lines, c.carryOut(gateway, call), want)
		}
		c.expect("get c", "nil")
	})
}
