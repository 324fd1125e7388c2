package strict

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/register"
	"github.com/ringd/ringd/replica/txn"
	"github.com/ringd/ringd/ring"
)

const timeout = 4 * time.Second

func key(name string) replica.Key { return replica.Key{Key: name} }

// inCluster runs a test in a cluster whose keys a to d have the value "old".
func inCluster(t *testing.T, test func(*testing.T, *cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := new(cluster)
		c.mu.objects = make(map[replica.Key]causal.Object)
		for _, name := range []string{"a", "b", "c", "d"} {
			c.put(name, "old")
		}
		test(t, c)
	})
}

func (c *cluster) put(name, value string) {
	c.write(replica.Write{Key: key(name), Value: []byte(value), Request: newID()})
}

func newID() (id causal.RequestID) {
	for i := range id {
		id[i] = byte(rand.Uint32())
	}
	return id
}

// A caller sends one request.
type caller struct {
	*host
	request Request
	outcome string
	took    time.Duration
}

// caller returns the caller of a request such as "unchanged a, put a, get b".
func (c *cluster) caller(text string) *caller {
	r := Request{ID: newID()}
	for part := range strings.SplitSeq(text, ", ") {
		verb, name, _ := strings.Cut(part, " ")
		found := c.read(key(name), 0).Object
		switch verb {
		case "unchanged":
			version := register.Version(register.ContextFor(found))
			r.Conditions = append(r.Conditions, replica.KeyCondition{Key: key(name), Condition: replica.Condition{Kind: replica.IfVersion, Version: version}})
		case "equal":
			r.Conditions = append(r.Conditions, replica.KeyCondition{Key: key(name), Condition: replica.Condition{Kind: replica.IfValue, Value: found.State().Value}})
		default:
			r.Operations = append(r.Operations, replica.Operation{IsGet: verb == "get", Write: replica.Write{Key: key(name), Value: []byte("new")}})
		}
	}
	return &caller{host: &host{cluster: c, deadline: time.Now().Add(timeout)}, request: r}
}

// copy returns another caller of the same request.
func (c *caller) copy() *caller { return &caller{host: c.host, request: c.request} }

func (c *caller) send() {
	began := time.Now()
	result, err := TransactInQueue(c.host, &c.request, false)
	c.took = time.Since(began)
	var values []string
	for _, s := range result.States {
		values = append(values, fmt.Sprintf("%.10s", s.Value))
	}
	switch {
	case err != nil:
		c.outcome = err.Error()
	case result.IsReplay:
		c.outcome = "replay"
	case len(result.Failed) > 0:
		c.outcome = fmt.Sprint("failed ", result.Failed)
	default:
		c.outcome = strings.Join(values, " ")
	}
}

// together has the callers wait for the key a in their order, releases the key, and checks their outcomes.
func (c *cluster) together(t *testing.T, callers []*caller, want ...string) {
	t.Helper()
	endWriter, _ := c.writers.AwaitAlone([]replica.Key{key("a")}, time.Now())
	endReader, _ := c.readers.AwaitAlone([]replica.Key{key("a")}, time.Now())
	var running sync.WaitGroup
	for _, one := range callers {
		running.Go(one.send)
		synctest.Wait()
	}
	endWriter()
	endReader()
	running.Wait()
	for i, one := range callers {
		if one.outcome != want[i] {
			t.Errorf("request %d: got %q, want %q", i, one.outcome, want[i])
		}
	}
}

func (c *cluster) expectCosts(t *testing.T, reads, locks, shared int64) {
	t.Helper()
	got, want := [...]int64{c.reads.Load(), c.locks.Load(), c.shared.Load()}, [...]int64{reads, locks, shared}
	if got != want {
		t.Errorf("the reads, locks and shared answers are %v, want %v", got, want)
	}
}

const transfer = "unchanged a, unchanged b, put a, put b"

func TestOneReadRefusesAllStaleWriters(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		callers, want := []*caller{c.caller(transfer)}, []string{"new new"}
		for range 20 {
			callers = append(callers, c.caller(transfer), c.caller("unchanged c, unchanged a, put a"))
			want = append(want, "failed [0 1]", "failed [1]")
		}
		c.together(t, callers, want...)
		c.expectCosts(t, 2, 2, 40)
	})
}

func TestAWriterThatDoesNotWaitReadsNothing(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		c.together(t, []*caller{c.caller("unchanged b, put b")}, "new")
		c.expectCosts(t, 0, 1, 0)
	})
}

func TestReadersShareASnapshot(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		stale := c.caller("unchanged b, get a")
		c.put("b", "b")
		c.together(t, []*caller{c.caller("get a, get b"), c.caller("get a"), stale}, "old b", "old", "failed [0]")
		c.expectCosts(t, 2, 0, 3)
	})
}

func TestOnlyAReaderWhoseKeysChangeReadsAgain(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		change := sync.OnceFunc(func() {
			c.put("b", "new")
			c.put("c", "new")
		})
		c.afterRead = func(k replica.Key) {
			if k == key("b") {
				change()
			}
		}
		callers := []*caller{c.caller("get a, get d"), c.caller("get a, get b, get c, get d")}
		c.together(t, callers, "old old", "old new new old")
		c.expectCosts(t, 4, 0, 1)
	})
}

func TestASharedReadDecidesNothingByAValueThatItLacks(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		c.put("b", strings.Repeat("x", smallMax+1))
		c.together(t, []*caller{c.caller("get a, get b"), c.caller("equal b, get a")}, "old xxxxxxxxxx", "old")
		c.together(t, []*caller{c.caller("unchanged a, equal c, put a")}, "new")
	})
}

func TestACopyOfACommittedRequestIsAReplay(t *testing.T) {
	for _, mark := range []func(*Request){func(*Request) {}, func(r *Request) { r.Once = true }, func(r *Request) { r.Repeated = true }} {
		inCluster(t, func(t *testing.T, c *cluster) {
			first := c.caller(transfer)
			mark(&first.request)
			c.together(t, []*caller{first, c.caller(transfer), first.copy()}, "new new", "failed [0 1]", "replay")
		})
	}
}

func TestARetryThatItsKeyHasForgottenIsNotRefused(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		retry := c.caller(transfer)
		retry.send()
		retry.request.Repeated = true
		for range register.RecentMax {
			c.put("a", "later")
		}
		c.together(t, []*caller{retry}, errForgotten.Error())
	})
}

func TestACopyThatCommitsDuringTheReadIsAReplay(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		one := c.caller(transfer)
		elsewhere := &host{cluster: new(cluster), deadline: one.deadline}
		elsewhere.mu.objects = c.mu.objects
		commit := sync.OnceFunc(func() { _, _ = Transact(elsewhere, &one.request) })
		c.afterRead = func(replica.Key) { commit() }
		c.together(t, []*caller{one}, "replay")
	})
}

func TestAHungKeyFailsOnlyItsOwnRequest(t *testing.T) {
	for text, want := range map[string][]string{
		"get a, get %s":                      {"old old", "no answer"},
		"unchanged a, put a, get %s, get %s": {"new old old", "failed [0]"},
	} {
		inCluster(t, func(t *testing.T, c *cluster) {
			c.hung = key("d")
			hurried := c.caller(strings.ReplaceAll(text, "%s", "b"))
			hurried.deadline = time.Now().Add(timeout / 40)
			c.together(t, []*caller{hurried, c.caller(strings.ReplaceAll(text, "%s", "d"))}, want...)
			if hurried.took > timeout/40 {
				t.Errorf("%s: a request took %v, which is beyond its deadline", text, hurried.took)
			}
		})
	}
}

func TestAShortDeadlineFailsNoOtherRequest(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		c.hung = key("d")
		hurried := c.caller("get a, get d")
		hurried.deadline = time.Now().Add(10 * callTakes)
		c.together(t, []*caller{hurried, c.caller("get a, get b")}, "no answer", "old old")
	})
}

func TestNothingIsBegunForACallerThatHasLeft(t *testing.T) {
	const busy = "other requests have held the key for too long"
	for leaver := range 2 { // the first one leads
		inCluster(t, func(t *testing.T, c *cluster) {
			c.afterRead = func(k replica.Key) {
				if k == key("d") {
					t.Error("a key was read for a caller that has left")
				}
			}
			callers := []*caller{c.caller(transfer), c.caller("get a, get c")}
			want := []string{"new new", "old old"}
			for _, text := range []string{"unchanged a, put a, put d", "get a, get d"} {
				gone := c.caller(text)
				gone.hasLeft = true
				callers = slices.Insert(callers, leaver*len(callers), gone)
				want = slices.Insert(want, leaver*len(want), busy)
			}
			c.together(t, callers, want...)
		})
	}
}

// A stalledHost takes until its deadline to plan a joint write.
type stalledHost struct{ *host }

func (h stalledHost) JointView() quorum.JointView {
	time.Sleep(time.Until(h.deadline))
	return h.host.JointView()
}

func TestAFollowerThatLeavesAJointWriteMayHaveBeenApplied(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		endWriter, _ := c.writers.AwaitAlone([]replica.Key{key("a")}, time.Now())
		var errs [2]error
		var running sync.WaitGroup
		for i := range errs {
			one := c.caller("put a")
			one.deadline = one.deadline.Add(time.Duration(i) * timeout) // the second leads
			q := &Queued{transaction: newTransaction(one.host, &one.request), member: stalledHost{one.host}, owners: ring.JointOwners{{1}}}
			running.Go(func() {
				_, errs[i] = q.write(&Place{Keys: q.transaction.keys, Shares: true, Deadline: one.deadline, Item: q})
			})
			synctest.Wait()
		}
		endWriter()
		running.Wait()
		if !txn.MayBeApplied(errs[0]) {
			t.Errorf("the follower got %v, want an unknown outcome", errs[0])
		}
	})
}

func TestReadersOfMostlyOwnKeysDoNotWaitForEachOther(t *testing.T) {
	for _, ownKeys := range []int{2, sharedSnapshotKeysMax - 1, 60} {
		testReadersDoNotWait(t, ownKeys)
	}
}

func testReadersDoNotWait(t *testing.T, ownKeys int) {
	inCluster(t, func(t *testing.T, c *cluster) {
		var running sync.WaitGroup
		var callers []*caller
		for i := range 20 {
			text := "get a"
			for j := range ownKeys {
				name := fmt.Sprint(i, "-", j)
				c.put(name, "old")
				text += ", get " + name
			}
			callers = append(callers, c.caller(text))
		}
		for _, one := range callers {
			running.Go(one.send)
		}
		running.Wait()
		for i, one := range callers {
			if one.took != 2*callTakes {
				t.Errorf("reader %d took %v, want the time of its own two reads", i, one.took)
			}
		}
	})
}

func TestAReaderWaitsBrieflyForOneThatHangs(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		c.hung = key("d")
		var running sync.WaitGroup
		defer running.Wait()
		running.Go(c.caller("get a, get d").send)
		synctest.Wait()
		one := c.caller("get a, get b")
		one.send()
		if one.outcome != "old old" || one.took > readerWaitMax+2*callTakes {
			t.Errorf("got %q after %v", one.outcome, one.took)
		}
	})
}
