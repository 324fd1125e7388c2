package store

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/txn"
)

// dieAfter has the gateway send so many batches of a call, and then die.
func (c *cluster) dieAfter(batches int, lines string) {
	var sent atomic.Int64
	died := make(chan struct{})
	c.setFault(func(member int, at point) error {
		if member != gateway || at != beforeForward {
			return nil
		}
		n := sent.Add(1) - int64(batches)
		if n == 1 {
			close(died)
		}
		if n > 0 {
			return errLost
		}
		return nil
	})
	go c.do(gateway, lines)
	<-died
	time.Sleep(10 * time.Millisecond) // the batches arrive
}

// ledgers returns the ledgers that are not empty.
func (c *cluster) ledgers() map[replica.Key]txn.Ledger {
	all := make(map[replica.Key]txn.Ledger)
	for k, o := range c.liveKeys() {
		if g, err := keyset.Decode(o.State().Value, nil); err == nil && !g.IsSettled() {
			all[k] = g.Ledger.WithoutClaims()
		}
	}
	return all
}

func TestAClientWalksOverTheKeysOfADeadMember(t *testing.T) {
	const keys = 50
	for batches, want := range map[int]string{keys: "1", 2*keys - 2: "1", 2*keys + 10: "8"} { // locked, staged, committed
		inCluster(t, func(c *cluster) {
			c.dieAfter(batches, "mset"+numbered(" k%d 7", keys))
			died := time.Now()
			c.expect("incr k0", want)
			c.equal("the first key serves in time", time.Since(died) < txn.Lease+100*time.Millisecond, true)
			time.Sleep(txn.Lease - time.Since(died))
			began := time.Now()
			for i := 1; i < keys; i++ {
				c.expect(fmt.Sprint("incr k", i), want)
			}
			if each := time.Since(began) / keys; each > 5*time.Millisecond {
				c.Errorf("each further key takes %v", each)
			}
		})
	}
}

func TestWaitersDontAbortALiveTransaction(t *testing.T) {
	for name, slowDown := range map[string]func(*cluster){
		"one long command": func(c *cluster) { c.commandTakes = 2 * txn.Lease },
		"a runner that doubts the time": func(c *cluster) {
			c.commandTakes, c.clocks[0] = time.Second, offsets{earliest: -skewMax}
		},
	} {
		inCluster(t, func(c *cluster) {
			c.setTimeout(patientTimeout)
			slowDown(c)
			var rival sync.WaitGroup
			rival.Go(func() {
				time.Sleep(100 * time.Millisecond)
				c.equal(name, c.do(otherGateway, "incr a"), "8")
			})
			c.equal(name, c.do(gateway, "mset a 7 b 7"), "OK")
			rival.Wait()
		})
	}
}

func TestALargeTransactionOutlastsItsLease(t *testing.T) {
	const keys = 800
	inCluster(t, func(c *cluster) {
		c.setTimeout(patientTimeout)
		c.setFault(func(member int, at point) error {
			if member == gateway && at == afterForward {
				time.Sleep(190 * time.Millisecond)
			}
			return nil
		})
		var rivals sync.WaitGroup
		rivals.Go(func() {
			time.Sleep(txn.Lease / 2)
			ledgers := c.ledgers()
			for i := range 10 {
				if key := fmt.Sprint("k", i); ledgers[keyset.Of(command.Key{Name: key}).Key()].Intents != nil {
					rivals.Go(func() { c.expect("incrby "+key+" 0", "7") })
				}
			}
		})
		began := time.Now()
		c.equal("MSET", c.do(gateway, "mset"+numbered(" k%d 7", keys)), "OK")
		c.equal("it has taken two leases", time.Since(began) > 2*txn.Lease, true)
		rivals.Wait()
	})
}

func TestATransactionWithoutWritesLeavesNoNote(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.dieAfter(3, "del a b") // two locks, and the commit
		for _, l := range c.ledgers() {
			c.equal("notes", len(l.Commits), 0)
		}
		c.equal("unsettled keysets", len(c.ledgers()), 1)
	})
}

func TestTidyFinishesACommitThatNobodyReads(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.dieAfter(6, "mset a 1 b 2 c 3") // three locks, two stagings, and the commit
		ledgers := c.ledgers()
		c.equal("unsettled keysets", len(ledgers), 3)
		for k, l := range ledgers {
			if len(l.Commits) > 0 {
				isTidy, err := c.members[0].store.Tidy(new(txn.Waiter), []replica.Key{k}, time.Now().Add(time.Second))
				c.must(err)
				c.equal("it is tidy", isTidy, true)
			}
		}
		c.equal("unsettled keysets", len(c.ledgers()), 0)
		c.expect("mget a b c", "1 2 3")
	})
}

func TestWaitersShareTheReadsOfAPrimary(t *testing.T) {
	const keys = 100
	inCluster(t, func(c *cluster) {
		c.dieAfter(keys, "mset"+numbered(" k%d 7", keys))
		time.Sleep(2 * txn.Lease)
		var reads atomic.Int64
		c.setFault(func(member int, at point) error {
			if member == otherGateway && at == beforeRead {
				reads.Add(1)
			}
			return map[int]error{gateway: errLost}[member]
		})
		var waiters sync.WaitGroup
		for i := range keys {
			waiters.Go(func() { c.expect(fmt.Sprint("incr k", i), "1") })
		}
		if waiters.Wait(); reads.Load() > keys/10 {
			c.Errorf("%d waiters have sent %d reads", keys, reads.Load())
		}
	})
}

func TestALookDoesNotFailWithTheDeadlineOfAnother(t *testing.T) {
	inCluster(t, func(c *cluster) {
		s, id := c.members[gateway].store, keyset.ID{Name: "k"}
		c.setFault(freezeOnce(gateway, beforeRead, time.Second))
		go s.readLedger(id, time.Now().Add(callWithin))
		time.Sleep(time.Millisecond)
		c.setFault(func(int, point) error { return errDown })
		go s.readLedger(id, time.Now().Add(100*time.Millisecond))
		time.Sleep(time.Millisecond)
		time.AfterFunc(200*time.Millisecond, func() { c.setFault(nil) })
		c.must(s.readLedger(id, time.Now().Add(callWithin)).Err)
	})
}

func TestTidyLeavesALargeCommitToItsMemberAtFirst(t *testing.T) {
	const keys = 200
	inCluster(t, func(c *cluster) {
		c.dieAfter(2*keys, "mset"+numbered(" k%d 7", keys)) // the locks, the stagings, and the commit
		var w txn.Waiter
		tidy := func() int {
			_, _ = c.members[0].store.Tidy(&w, slices.Collect(maps.Keys(c.ledgers())), time.Now().Add(time.Second))
			return len(c.ledgers())
		}
		c.equal("unsettled keysets at first", tidy(), keys)
		time.Sleep(txn.Lease + timeFor(keys))
		c.equal("unsettled keysets later", tidy(), 0)
		c.expect("mget k0 k199", "7 7")
	})
}
