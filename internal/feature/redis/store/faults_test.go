package store

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/txn"
)

// freezeOnce holds a member up the first time that it reaches a point.
func freezeOnce(member int, at point, d time.Duration) fault {
	var isDone atomic.Bool
	return func(m int, p point) error {
		if m == member && p == at && !isDone.Swap(true) {
			time.Sleep(d)
		}
		return nil
	}
}

func TestACommandTakesEffectOnceWhereverItIsHeldUp(t *testing.T) {
	for _, freeze := range []time.Duration{time.Second, 10 * time.Second, 2 * keyset.StoredResultLife} {
		for at, member := range map[point]int{beforeForward: gateway, beforeWrite: 0, afterWrite: 0, afterForward: gateway} {
			inCluster(t, func(c *cluster) {
				c.setFault(freezeOnce(member, at, freeze))
				began := time.Now()
				c.equal("the increment", c.do(gateway, "incr k"), "1")
				c.equal("it has passed the frozen member", time.Since(began) < time.Second/2, true)
				c.expect("getdel k", "1")
				time.Sleep(2 * freeze)
				c.expect("get k", "nil")
			})
		}
	}
}

func TestSlowOwnersGetNoSecondRunner(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.answersPings = true
		c.setFault(func(_ int, at point) error {
			if at == beforeWrite {
				time.Sleep(time.Second)
			}
			return nil
		})
		c.expect("incr first", "1")
		c.repeats.Store(0)
		for i := range 10 {
			c.expect(fmt.Sprint("incr k", i), "1")
		}
		c.equal("repeated batches", c.repeats.Load(), int64(0))
		c.setFault(freezeOnce(0, beforeWrite, time.Minute))
		c.expect("incr last", "1")
	})
}

func TestAnOwnerThatAnswersPingsGetsMostOfTheTime(t *testing.T) {
	for freeze, repeats := range map[time.Duration]int64{waitWithin * 2 / 3: 0, time.Minute: 1} {
		inCluster(t, func(c *cluster) {
			c.answersPings = true
			c.setFault(freezeOnce(0, beforeWrite, freeze))
			c.expect("incr k", "1")
			c.equal("repeated batches", c.repeats.Load(), repeats)
		})
	}
}

// A large transaction sends its steps in bursts. An owner has nothing to answer while a burst waits for the others.
func TestAnOwnerIsNotSilentWhileNobodyAsksIt(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.answersPings = true
		c.setFault(func(_ int, at point) error {
			if at == beforeWrite {
				time.Sleep(400 * time.Millisecond)
			}
			return nil
		})
		c.expect("incr first", "1")
		c.repeats.Store(0)
		for i := range 5 {
			time.Sleep(time.Second)
			c.expect(fmt.Sprint("incr k", i), "1")
		}
		c.equal("repeated batches", c.repeats.Load(), int64(0))

		time.Sleep(time.Minute)
		synctest.Wait()
		c.answersPings = false
		c.setFault(freezeOnce(0, beforeWrite, time.Minute))
		began := time.Now()
		c.expect("incr last", "1")
		c.equal("a slow answer of long ago excuses no silence", time.Since(began) < time.Second/2, true)
	})
}

func TestARefusedLockIsNotTakenByALateAttempt(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.expect("set lock other", "OK")
		c.setFault(freezeOnce(gateway, beforeForward, time.Second))
		c.equal("SETNX", c.do(gateway, "setnx lock me"), "0")
		c.expect("del lock", "1")
		time.Sleep(time.Minute)
		c.expect("get lock", "nil")
	})
}

func TestFailuresSayWhetherTheCommandMayBeApplied(t *testing.T) {
	for _, f := range []struct {
		at              point
		err             error
		condition, then string
	}{
		{beforeWrite, errDown, "failed: down", "nil"},
		{beforeWrite, replica.ReasonDiskFull.Errorf("full"), "failed: full", "nil"},
		{afterForward, errLost, "unknown", "1"},
	} {
		inCluster(t, func(c *cluster) {
			c.setFault(func(_ int, at point) error { return map[point]error{f.at: f.err}[at] })
			began := time.Now()
			c.expect("incr k", f.condition)
			c.equal("the answer comes before clients give up", time.Since(began) < 5*time.Second, true)
			c.setFault(nil)
			c.expect("get k", f.then)
		})
	}
}

func TestATransactionIsAtomicWheneverItsMemberDies(t *testing.T) {
	const messages = 2 * 9 // three locks, two stagings, the commit, two finishes, and the forgetting
	for last := range int32(messages + 1) {
		for _, isSwept := range []bool{false, true} {
			inCluster(t, func(c *cluster) {
				c.expect("set a 1", "OK")
				var passed atomic.Int32
				c.setFault(func(member int, _ point) error {
					if member == gateway && passed.Add(1) > last {
						return errLost
					}
					return nil
				})
				told := c.do(gateway, "del a; mset b 2 c 3")
				listed := c.do(otherGateway, "dbsize")
				if time.Sleep(time.Minute); isSwept {
					c.expectSettledBySweep()
				}
				switch found := listed + ": " + c.do(otherGateway, "mget a b c"); {
				case found == "1: 1 nil nil" && told != "1 OK" && last < messages:
				case found == "2: nil 2 3" && !strings.HasPrefix(told, "failed"):
				default:
					c.Errorf("after %d messages, the client was told %q, and the keys are %s", last, told, found)
				}
				c.expect("mset a 4 b 5 c 6", "OK")
			})
		}
	}
}

// The primary's note of a commit has to stay for as long as one keyset has not carried out its writes.
func TestACommitOutlastsAKeysetThatCantFinish(t *testing.T) {
	for _, key := range []string{"a", "b", "c"} {
		for _, isSwept := range []bool{false, true} {
			inCluster(t, func(c *cluster) {
				c.expect("mset a old b old c old", "OK")
				time.Sleep(time.Second)
				c.stuck.Store(new(keyset.Of(command.Key{Name: key})))
				c.equal("the transaction", c.do(gateway, "del a; mset b new c new"), "1 OK")
				if time.Sleep(time.Minute); isSwept {
					c.equal("the sweep fails", c.members[0].store.sweep(c.Context()) != nil, true)
				}
				c.expect("dbsize", "2")
				c.stuck.Store(nil)
				c.expect("mget a b c", "nil new new")
				c.expectSettledBySweep()
			})
		}
	}
}

func (c *cluster) expectSettledBySweep() {
	c.must(c.members[0].store.sweep(c.Context()))
	for k, l := range c.ledgers() {
		c.Errorf("the sweep has left %+v in %s", l, k.Key)
	}
}

// transferScript declares only one of its keys, so transactions lock in all orders.
const transferScript = "eval redis.call('decr',KEYS[1])redis.call('incr',ARGV[1]) 1 %d %d"

func TestTransfersKeepTheirSumUnderRandomFaults(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.setFault(func(int, point) error {
			switch n := rand.N(1000); {
			case n < 20:
				return errDown
			case n < 22:
				time.Sleep(rand.N(2 * time.Second))
			}
			time.Sleep(rand.N(time.Millisecond))
			return nil
		})
		var clients sync.WaitGroup
		var acknowledged, unknown atomic.Int64
		for member := range c.members {
			clients.Go(func() {
				for i := range 60 {
					transfer := []string{"decr %d; incr %d", transferScript}[i%2]
					if told := c.do(member, fmt.Sprintf(transfer+"; incr count%d", rand.N(4), rand.N(4), member)); told == "unknown" {
						unknown.Add(1)
					} else if !strings.HasPrefix(told, "failed") {
						acknowledged.Add(1)
					}
					c.equal("the sum", sumOf(c.do(member, "mget 0 1 2 3")), int64(0))
				}
			})
		}
		clients.Wait()
		c.setFault(nil)
		time.Sleep(time.Minute)
		c.expectSettledBySweep()
		applied, least := sumOf(c.do(0, "mget count0 count1 count2 count3 count4")), acknowledged.Load()
		if least < 200 || applied < least || applied > least+unknown.Load() {
			c.Errorf("%d transfers were applied, %d acknowledged, and %d unknown", applied, least, unknown.Load())
		}
	})
}

func sumOf(words string) (sum int64) {
	for word := range strings.FieldsSeq(words) {
		n, _ := strconv.ParseInt(word, 10, 64)
		sum += n
	}
	return sum
}

func TestASlowTransactionKeepsItsLocks(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.setTimeout(patientTimeout)
		c.change(func(s *state.State) { s.Settings.ReadAfter = time.Second })
		c.setFault(func(member int, at point) error {
			if member == gateway && at == afterForward {
				time.Sleep(txn.Lease * 35 / 100) // three answers come between the first lock and the commit
			}
			return nil
		})
		var isDone atomic.Bool
		var rival sync.WaitGroup
		rival.Go(func() {
			for time.Sleep(100 * time.Millisecond); !isDone.Load(); time.Sleep(100 * time.Millisecond) {
				c.do(otherGateway, "del a b")
			}
		})
		c.equal("MSET", c.do(gateway, "mset a 1 b 2"), "OK")
		isDone.Store(true)
		rival.Wait()
	})
}

func TestAReadOfSeveralKeysSeesOneMoment(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.expect("mset a 1 b 1", "OK")
		c.setFault(freezeOnce(gateway, beforeRead, time.Second))
		time.AfterFunc(time.Second/2, func() { c.expect("mset a 2 b 2", "OK") })
		c.equal("MGET", c.do(gateway, "mget a b"), "2 2")
	})
}

func TestALockedKeyDoesNotExpireAndReturn(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.expect("set k v px 50", "OK")
		c.setFault(freezeOnce(gateway, afterForward, 200*time.Millisecond))
		time.AfterFunc(100*time.Millisecond, func() { c.expect("get k", "v") })
		c.equal("PERSIST", c.do(gateway, "persist k; publish news hello"), "1 1")
	})
}

func TestASlowPageIsSentAgainOnlyIfAnOwnerIsSilent(t *testing.T) {
	for answersPings, tries := range map[bool]int{true: 1, false: 2} {
		inCluster(t, func(c *cluster) {
			c.answersPings = answersPings
			c.setTimeout(patientTimeout)
			c.setFault(func(_ int, at point) error {
				if at == beforePageWrite {
					time.Sleep(time.Second)
				}
				return nil
			})
			began := time.Now()
			c.expect(fill("rpush k", "%d%s", 400), "400")
			c.equal("the seconds", int(time.Since(began).Seconds()), tries)
		})
	}
}

func TestACommandOutlastsASlowHandover(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.setTimeout(patientTimeout)
		c.change(func(s *state.State) {
			s.Moves = []replica.Move{{Partition: s.Partition(keyset.Of(command.Key{Name: "k"}).Key())}}
		})
		began := time.Now()
		c.setFault(func(_ int, at point) error {
			if at == beforeWrite && time.Since(began) < 3*time.Second {
				return replica.Errorf(replica.KindNotOwner, "fenced")
			}
			return nil
		})
		c.expect("incr k", "1")
	})
}
