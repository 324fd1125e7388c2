package store

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/internal/feature/txn/hold"
)

// A requester is a client that makes one call. It is the Caller of that call.
type requester struct {
	*cluster
	call *Call
	// denied is a right that the client lacks. commandTakes is how long each of its commands takes.
	denied       command.Rights
	commandTakes time.Duration

	messages []string
	reply    string
	took     time.Duration
}

func (c *cluster) client(lines string) *requester { return &requester{cluster: c, call: callOf(lines)} }

func (c *requester) Allowed(_ int, need command.Rights, _ string) bool {
	time.Sleep(c.commandTakes)
	return need&c.denied == 0
}

func (c *requester) Publish(m command.Message) int {
	c.messages = append(c.messages, m.Payload)
	return len(c.messages)
}

// queueUp has the clients wait for the key a at one member, in their order. The returned function gives
// them their turn, and waits for their replies.
func (c *cluster) queueUp(clients ...*requester) (run func()) {
	for _, one := range clients {
		for _, args := range one.call.Commands {
			if args[0] == "eval" { // a new script is stored before its call queues
				c.carryOut(gateway, &Call{Commands: [][]string{{"script", "load", args[1]}}})
			}
		}
	}
	end, _ := c.members[gateway].store.keyQueues.AwaitAlone([]command.Key{{Name: "a"}}, time.Now())
	var running sync.WaitGroup
	for _, one := range clients {
		running.Go(func() {
			began := time.Now()
			one.reply = c.carryOutAs(one, gateway, one.call)
			one.took = time.Since(began)
		})
		synctest.Wait()
	}
	return func() {
		end()
		running.Wait()
	}
}

// expectReplies checks how the reply of each client begins, and how many calls have committed together.
func (c *cluster) expectReplies(clients []*requester, shared int64, want ...string) {
	c.Helper()
	for i, one := range clients {
		if !strings.HasPrefix(one.reply, want[i]) {
			c.Errorf("call %d: got %.200q, want %q", i, one.reply, want[i])
		}
	}
	c.equal("the calls that shared a commit", c.sharedCommits.Load(), shared)
}

const countBoth = "incr a; incr b"

// amongOthers runs a call between two that increment a and b.
func (c *cluster) amongOthers(one *requester) []*requester {
	clients := []*requester{c.client(countBoth), one, c.client(countBoth)}
	c.queueUp(clients...)()
	return clients
}

// holdLock has another member keep a key locked for a while.
func (c *cluster) holdLock(key string, d time.Duration) {
	holder := c.client("mset " + key + " 0 other 0")
	holder.commandTakes = d
	go c.carryOutAs(holder, otherGateway, holder.call)
	time.Sleep(10 * time.Millisecond)
}

func TestWaitingCallsCommitTogether(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.expect(countBoth, "1 1")
		time.Sleep(time.Second)
		alone := c.writes.Swap(0)
		var clients []*requester
		var want []string
		for i := range 50 {
			clients = append(clients, c.client(countBoth))
			want = append(want, fmt.Sprint(i+2, i+2))
		}
		c.queueUp(clients...)()
		c.expectReplies(clients, 50, want...)
		time.Sleep(time.Second)
		c.equal("the writes of 50 calls", c.writes.Load(), alone)
	})
}

func TestAGroupCommitLocksTheKeysThatScriptsReach(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.expect("rpush a j1 j2; mset j1 first j2 second", "2 OK")
		const takeJob = "eval return(redis.call('getdel',redis.call('lpop',KEYS[1]))) 2 a b"
		clients := []*requester{c.client(takeJob), c.client(takeJob)}
		c.queueUp(clients...)()
		c.expectReplies(clients, 2, "first", "second")
		c.expect("exists a j1 j2", "0")
	})
}

func TestEachCallOfAGroupCommitHasItsOwnGrantsAndMessages(t *testing.T) {
	inCluster(t, func(c *cluster) {
		const script = "eval redis.call('publish','news',ARGV[1])return(redis.call('incr',KEYS[1])) 2 a b "
		clients := []*requester{c.client(script + "x"), c.client(script + "y"), c.client(countBoth + "; publish news z")}
		clients[1].denied = command.PublishRight
		c.queueUp(clients...)()
		c.expectReplies(clients, 3, "1", "ERR", "2 1 1")
		for i, want := range []string{"x", "", "z"} {
			c.equal("the messages", strings.Join(clients[i].messages, " "), want)
		}
	})
}

func TestAWatchSeesTheEarlierCallsOfItsGroupCommit(t *testing.T) {
	inCluster(t, func(c *cluster) {
		watch, watcher := callOf("watch a"), c.client("mset a 0 b 0")
		c.carryOut(gateway, watch)
		watcher.call.Watches = watch.Watches
		c.expectReplies(c.amongOthers(watcher), 3, "1 1", "aborted", "2 2")
	})
}

func TestADeletionHidesNoGrowthFromTheQuota(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.expect("mset a "+strings.Repeat("x", 100)+" b x c x", "OK")
		c.isOverQuota.Store(true)
		clients := []*requester{c.client("del a b"), c.client("set a small; get b"), c.client("del a c")}
		c.queueUp(clients...)()
		c.expectReplies(clients, 2, "2", "failed: quota", "1")
		c.expect("exists a b c", "0")
	})
}

func TestAFullDiskRefusesOnlyTheCallsThatAdd(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.expect("mset a x b x", "OK")
		for _, m := range c.members {
			m.isFull.Store(true)
		}
		clients := []*requester{c.client("mset a grown c new"), c.client("del a b")}
		c.queueUp(clients...)()
		c.expectReplies(clients, 0, "failed: the disk is full", "2")
	})
}

func TestAScriptThatFailsFailsNoOtherCall(t *testing.T) {
	for lines, want := range map[string]string{
		"incr a; eval redis.call('setrange',KEYS[1],2e7,'x') 1 b": "failed: the transaction has changed nothing",
		"eval redis.call('incr',KEYS[1])redis.call('info') 2 a b": "ERR",
	} {
		inCluster(t, func(c *cluster) {
			c.expectReplies(c.amongOthers(c.client(lines)), 2, "1 1", want, "2 2")
			c.expect("mget a b", "2 2")
		})
	}
}

func TestAScriptThatRunsLongRunsAloneAfterTheOthers(t *testing.T) {
	for rounds, want := range map[string]string{"20": "22", "1e9": "failed: the commands take too long"} {
		inCluster(t, func(c *cluster) {
			slow := c.client("eval for~i=1," + rounds + "~do~redis.call('incr',KEYS[1])end~return~redis.call('get',KEYS[1]) 2 a b")
			slow.commandTakes = 30 * time.Millisecond
			clients := c.amongOthers(slow)
			c.expectReplies(clients, 2, "1 1", want, "2 2")
			c.equal("the others have waited briefly", clients[2].took < 2*tryFor, true)
		})
	}
}

func TestManySlowCallsShareSeveralCommits(t *testing.T) {
	inCluster(t, func(c *cluster) {
		var clients []*requester
		for range 6 {
			clients = append(clients, c.client(countBoth))
			clients[len(clients)-1].commandTakes = 2 * tryFor / 5
		}
		c.queueUp(clients...)()
		c.expectReplies(clients, 6, "1 1", "2 2", "3 3", "4 4", "5 5", "6 6")
		c.equal("the first is answered earlier", clients[0].took < clients[5].took-tryFor, true)
	})
}

func TestALockedKeyFailsOnlyTheCallThatNeedsIt(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.holdLock("z", time.Minute)
		clients := []*requester{c.client(countBoth), c.client("incr a; incr z")}
		c.queueUp(clients...)()
		c.expectReplies(clients, 0, "1 1", "failed: other requests have held")
		c.equal("the delay of the first", clients[0].took.Round(time.Second/2), groupWaitMax)
	})
}

func TestAClientThatHasLeftFailsNoOtherCall(t *testing.T) {
	inCluster(t, func(c *cluster) {
		abandoned := c.client("mset a 0 b 0")
		abandoned.call.IsAbandoned = func() bool { return true }
		c.expectReplies(c.amongOthers(abandoned), 0, "1 1", "failed", "2 2")
	})
	inCluster(t, func(c *cluster) {
		c.members[gateway].store.recordSlow()
		var hasHungUp atomic.Bool
		late := c.client("mset a 0 b 0 own 0")
		late.call.Delayed = waitWithin + time.Second
		late.call.HasHungUp = hasHungUp.Load
		clients := []*requester{c.client(countBoth), late, c.client(countBoth)}
		run := c.queueUp(clients...)
		hasHungUp.Store(true)
		run()
		c.expectReplies(clients, 2, "1 1", "failed", "2 2")
		c.expect("exists own", "0")
	})
}

func TestEachCallOfAGroupCommitEndsAtItsOwnDeadline(t *testing.T) {
	const timeLeft = 600 * time.Millisecond
	for _, delay := range []struct {
		begin        func(*cluster)
		shared       int64
		early, later string
		took         time.Duration
	}{
		{func(c *cluster) { c.holdLock("b", timeLeft+200*time.Millisecond) }, 0, "failed", "1 1", timeLeft},
		{func(c *cluster) { c.setFault(slowAt(beforeWrite, 2*timeLeft/7)) }, 2, "1 1", "2 2", 7 * timeLeft / 6},
		{func(c *cluster) { c.setFault(slowAt(beforeWrite, 290*time.Millisecond)) }, 2, "unknown", "2 2", timeLeft + commitOverrun},
	} {
		inCluster(t, func(c *cluster) {
			delay.begin(c)
			clients := []*requester{c.client(countBoth), c.client(countBoth)}
			clients[0].call.Delayed = waitWithin - timeLeft
			c.queueUp(clients...)()
			c.expectReplies(clients, delay.shared, delay.early, delay.later)
			c.equal("the time of the first", clients[0].took.Truncate(timeLeft/6), delay.took)
			c.expect("mget a b", delay.later)
		})
	}
}

// A stored result answers the step whose answer was lost. Without one, the outcome is unknown for all calls.
func TestAGroupCommitTakesEffectOnceWhateverGetsLost(t *testing.T) {
	outcomes := make(map[string]bool)
	for lost := range int64(12) {
		inCluster(t, func(c *cluster) {
			var answers atomic.Int64
			c.setFault(func(_ int, at point) error {
				if at != afterForward {
					return nil
				}
				if n := answers.Add(1) - 1; n == lost/2 || (lost%2 == 1 && n > lost/2) {
					return errLost
				}
				return nil
			})
			clients := []*requester{c.client(countBoth), c.client(countBoth)}
			c.queueUp(clients...)()
			c.setFault(nil)
			replies := strings.Fields(clients[0].reply)[0] + " " + strings.Fields(clients[1].reply)[0]
			outcomes[replies] = true
			allowed := map[string][]string{
				"1 2": {"2 2"}, "unknown unknown": {"2 2", "nil nil"}, "failed: failed:": {"nil nil"},
			}
			if got := c.do(otherGateway, "mget a b"); !slices.Contains(allowed[replies], got) {
				c.Errorf("after the replies %q, the keys have %s", replies, got)
			}
		})
	}
	if !outcomes["1 2"] || !outcomes["unknown unknown"] {
		t.Errorf("the replies were only %v", outcomes)
	}
}

func TestAKeysetThatCantFinishFailsNoCall(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.stuck.Store(new(keyset.Of(command.Key{Name: "z"})))
		clients := []*requester{c.client(countBoth), c.client("incr a; incr z")}
		clients[0].call.Delayed = waitWithin / 2
		c.queueUp(clients...)()
		c.expectReplies(clients, 2, "1 1", "2 1")
	})
}

func TestABackupHoldsAGroupCommit(t *testing.T) {
	inCluster(t, func(c *cluster) {
		gate := new(hold.Gate)
		clients := []*requester{c.client("mget a b; publish news x"), c.client(countBoth)}
		clients[1].call.Hold = gate
		clients[1].call.HeldFor = hold.For
		clients[1].call.Delayed = time.Millisecond // so that the other call leads
		run := c.queueUp(clients...)
		gate.Begin()
		run()
		c.expectReplies(clients, 0, "nil nil 1", "1 1")
		c.equal("the writer has waited", clients[1].took >= hold.For, true)
	})
}

func TestALargeCopyFailsNoEarlierCall(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.do(0, fill("rpush k", "%d%s", 8000))
		c.setFault(slowAt(beforePageWrite, 300*time.Millisecond))
		clients := []*requester{c.client(countBoth), c.client("copy k {b}copy; incr a")}
		c.queueUp(clients...)()
		c.equal("the first has waited for the copy", clients[0].took >= 300*time.Millisecond, false)
		c.expectReplies(clients, 0, "1 1", "1 2")
	})
}

func TestALockedKeyFailsNoEarlierCallInASlowCluster(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.answersPings = true
		c.holdLock("z", time.Minute)
		c.members[gateway].store.recordSlow()
		clients := []*requester{c.client(countBoth), c.client("incr a; incr z")}
		c.queueUp(clients...)()
		c.expectReplies(clients, 0, "1 1", "failed")
		c.equal("the delay of the first", clients[0].took.Round(time.Second/2), groupWaitMax)
	})
}

func TestAJoinedPipelineOfSlowCommandsFailsNoOtherCall(t *testing.T) {
	inCluster(t, func(c *cluster) {
		pipeline := c.client(strings.Repeat(countBoth+"; ", 15) + countBoth)
		pipeline.call.IsJoined = true
		pipeline.commandTakes = 150 * time.Millisecond
		other := c.client("mset a 0 b 0")
		other.call.IsAbandoned = func() bool { return false } // so that it waits behind the pipeline
		clients := []*requester{pipeline, other}
		c.queueUp(clients...)()
		c.expectReplies(clients, 0, "failed: the commands take too long", "OK")
		c.equal("the other has waited briefly", other.took < time.Second, true)
	})
}

func TestAJoinedPipelineWaitsOnlyBrieflyForALockedKey(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.holdLock("z", time.Minute)
		pipeline := c.client(countBoth + "; incr a; incr z")
		pipeline.call.IsJoined = true
		clients := []*requester{pipeline}
		c.queueUp(clients...)()
		c.expectReplies(clients, 0, "failed")
		c.equal("its time", pipeline.took.Round(time.Second/2), groupWaitMax)
	})
}

func (c *cluster) clientThatGivesWay(lines string) *requester {
	one := c.client(lines)
	one.call.IsJoined = true
	one.call.GivesWay = true
	return one
}

func TestACallThatGivesWayWaitsForNoTransaction(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.expect("mset a 0 b 0", "OK")
		c.holdLock("z", time.Minute)
		clients := []*requester{c.clientThatGivesWay(countBoth), c.clientThatGivesWay("incr b; incr z")}
		run := c.queueUp(clients...)
		time.Sleep(groupWaitMax)
		run()
		c.expectReplies(clients, 0, "aborted", "aborted")
		c.equal("its time", max(clients[0].took, clients[1].took) < groupWaitMax/10, true)
		c.expect("mget a b", "0 0")
	})
}

func TestOnlyAFewCallsThatGiveWayRunAtOnce(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.setFault(slowAt(beforeWrite, 10*time.Millisecond))
		var clients []*requester
		for i := range givingWayMax + 1 {
			clients = append(clients, c.clientThatGivesWay(fmt.Sprintf("incr x%d; incr y%[1]d", i)))
		}
		c.queueUp(clients...)()
		c.expectReplies(clients, 0, append(slices.Repeat([]string{"1 1"}, givingWayMax), "aborted")...)
	})
}

func TestReadsThatGiveWayTakeNoLocks(t *testing.T) {
	inCluster(t, func(c *cluster) {
		reader := c.clientThatGivesWay("get a; get b")
		c.expect("mset a 1 b 1", "OK")
		time.Sleep(time.Second)
		c.equal("a snapshot", c.carryOut(gateway, reader.call), "1 1")
		reader = c.clientThatGivesWay("get a; eval_ro return(redis.call('get','c')) 1 b")
		c.equal("a read beyond the snapshot", c.carryOut(gateway, reader.call), "aborted")
	})
}

// The calls reach their deadlines at every point of a group commit, and of what follows if it fails.
func TestNoOutcomeIsUnknownWhileAllMembersAnswer(t *testing.T) {
	const writeTakes = 40 * time.Millisecond
	for lockedFor := time.Duration(0); lockedFor < 1400*time.Millisecond; lockedFor += writeTakes / 2 {
		for _, timeLeft := range []time.Duration{600 * time.Millisecond, 1200 * time.Millisecond} {
			inCluster(t, func(c *cluster) {
				c.holdLock("z", lockedFor)
				c.setFault(slowAt(beforeWrite, writeTakes))
				clients := []*requester{c.client(countBoth), c.client(countBoth), c.client("incr a; incr z")}
				for _, one := range clients {
					one.call.Delayed = waitWithin - timeLeft
				}
				c.queueUp(clients...)()
				for _, one := range clients {
					if strings.HasPrefix(one.reply, "unknown") {
						c.Errorf("with %v left and a lock for %v: got %q", timeLeft, lockedFor, one.reply)
					}
				}
			})
		}
	}
}
