package executor_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/storage/simstore"
	"github.com/ringd/ringd/vnode/executor"
)

// slowDisk is an engine whose reads of keys with "slow" in them look at the data at once, but return only after release.
type slowDisk struct {
	*simstore.Store
	mu      sync.Mutex
	holds   func(key []byte) bool // nil once released
	resumed chan struct{}
	reads   int // of such keys
}

func (d *slowDisk) Get(key []byte) ([]byte, error) {
	value, err := d.Store.Get(key)
	if !bytes.Contains(key, []byte("slow")) {
		return value, err
	}
	d.mu.Lock()
	d.reads++
	isHeld, resumed := d.holds != nil && d.holds(key), d.resumed
	d.mu.Unlock()
	if isHeld {
		<-resumed
	}
	return value, err
}

// hold makes the next n reads slow.
func (d *slowDisk) hold(n int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.reads, d.resumed, d.holds = 0, make(chan struct{}), func([]byte) bool { return d.reads <= n }
}

func (d *slowDisk) release() {
	d.mu.Lock()
	if d.holds != nil {
		d.holds = nil
		close(d.resumed)
	}
	d.mu.Unlock()
	synctest.Wait()
}

// readBench is one executor without a cache, in a synctest bubble.
type readBench struct {
	*executor.Pool
	t    *testing.T
	disk *slowDisk
}

func withSlowDisk(t *testing.T, test func(readBench)) { withReaders(t, 1, test) }

func withReaders(t *testing.T, readers int, test func(readBench)) {
	synctest.Test(t, func(t *testing.T) {
		c, disk := config(t, 1), &slowDisk{Store: simstore.New()}
		c.Executors, c.Readers, c.CacheBytes = 1, readers, 0
		pool, err := executor.Open(c, disk)
		if err != nil {
			t.Fatal(err)
		}
		defer pool.Close()
		defer disk.release()
		test(readBench{pool, t, disk})
	})
}

// send submits a message, and waits until the pool is idle. The channel gets the answers.
func (b readBench) send(m replica.Message) chan replica.Message {
	answers := make(chan replica.Message, 2)
	if err := b.Submit(replica.Envelope{From: self, To: self, Epoch: epoch, Message: m}, func(a replica.Envelope) { answers <- a.Message }); err != nil {
		b.t.Fatal(err)
	}
	synctest.Wait()
	return answers
}

func named(name string) replica.Key { return replica.Key{Type: "default", Bucket: "b", Key: name} }

func (b readBench) put(name, value string) chan replica.Message {
	return b.send(replica.Coordinate{Write: replica.Write{Key: named(name), Value: []byte(value)}})
}

func (b readBench) get(name string) chan replica.Message {
	return b.send(replica.Read{Key: named(name), Full: true})
}

// wantValues checks that a read was answered with the given values, in any order.
func (b readBench) wantValues(read chan replica.Message, want ...string) {
	b.t.Helper()
	if len(read) == 0 {
		b.t.Fatalf("a read has no answer, want %q", want)
	}
	var got []string
	for _, s := range decode(b.t, (<-read).(replica.ReadAnswer).Object).Siblings {
		got = append(got, string(s.Value))
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		b.t.Errorf("a read has found %q, want %q", got, want)
	}
}

// Requests for a key that waits for the disk keep their order and share the read. Other keys are served meanwhile.
func TestSlowReadHoldsUpOnlyItsKey(t *testing.T) {
	withSlowDisk(t, func(b readBench) {
		b.put("slow", "a")
		b.disk.hold(1)
		before, write, after := b.get("slow"), b.put("slow", "b"), b.get("slow")
		if len(b.send(replica.Status{})) != 1 || len(before)+len(write)+len(after) != 0 {
			t.Fatal("the executor waits for the disk, or the requests don't")
		}
		b.disk.release()
		b.wantValues(before, "a")
		b.wantValues(after, "a", "b")
		if b.disk.reads != 1 {
			t.Errorf("%d reads of the record", b.disk.reads)
		}
	})
}

// A write must not go on from a fetched record that a transfer has changed since: it would drop the transferred value.
func TestStaleFetchIsNotUsed(t *testing.T) {
	withReaders(t, 2, func(b readBench) {
		b.put("slow", "a")
		b.disk.hold(1)
		b.put("slow", "b")
		other := causal.Write(causal.Object{}, causal.Context{}, causal.Sibling{Dot: causal.Dot{Actor: 0x701, Counter: 1}, Value: []byte("c"), ValueSize: 1})
		transfer := b.send(replica.Transfer{Items: []replica.Item{{Key: named("slow"), Object: causal.AppendObject(nil, other)}}})
		if answer := <-transfer; answer != (replica.TransferAnswer{Changed: 1}) {
			t.Fatalf("the transfer: %+v", answer)
		}
		b.disk.release()
		b.wantValues(b.get("slow"), "a", "b", "c")
	})
}

// The only reader of records is free while large values are read.
func TestLargeValuesHaveTheirOwnLane(t *testing.T) {
	withSlowDisk(t, func(b readBench) {
		large := string(bytes.Repeat([]byte("l"), 100))
		b.put("slow", large)
		b.put("small", "s")
		b.disk.hold(0)
		b.disk.holds = func([]byte) bool { return b.disk.reads == 2 } // the first read is that of the record
		read := b.get("slow")
		b.wantValues(b.get("small"), "s")
		if len(read) != 0 {
			t.Fatal("the large value was not read from the disk")
		}
		b.disk.release()
		b.wantValues(read, large)
	})
}

// Many values are read at the same time, as far as they fit into memory. Smaller ones don't wait for them.
func TestQueueDepthOfValues(t *testing.T) {
	const readers = 8
	for _, c := range []struct{ bytes, depth, smallerBytes int }{{10 << 10, readers, 1}, {300 << 10, readers, 10 << 10}, {1 << 20, 4, 10 << 10}} {
		withReaders(t, readers, func(b readBench) {
			smaller := strings.Repeat("s", c.smallerBytes)
			b.put("smaller", smaller)
			for i := range 2 * readers {
				b.put(fmt.Sprint("slow", i), strings.Repeat("v", c.bytes))
			}
			b.disk.hold(0)
			b.disk.holds = func(key []byte) bool { return !storage.IsDataKey(key) }
			for i := range 2 * readers {
				b.get(fmt.Sprint("slow", i))
			}
			const recordReads = 2 * readers
			if depth := b.disk.reads - recordReads; depth != c.depth {
				t.Errorf("%d values of %d bytes are being read, want %d", depth, c.bytes, c.depth)
			}
			b.wantValues(b.get("smaller"), smaller)
		})
	}
}

// While many requests are parked, further ones stay in the mailbox. Close answers them all.
func TestParkedRequestsAreBounded(t *testing.T) {
	withSlowDisk(t, func(b readBench) {
		b.put("slow", "a")
		b.disk.hold(1)
		var reads []chan replica.Message
		for range 40 {
			reads = append(reads, b.get("slow"))
		}
		if queued := b.Usage().Queued; queued != 8 {
			t.Errorf("%d requests are in the mailbox, want 8", queued)
		}
		go b.Close()
		synctest.Wait()
		for _, read := range reads {
			b.wantValues(read, "a")
		}
	})
}

// A request whose deadline passes while it waits for a reader costs no read. The next one for its key still gets the record.
func TestLateRequestIsNotFetched(t *testing.T) {
	withSlowDisk(t, func(b readBench) {
		b.put("slow 2", "a")
		b.disk.hold(1)
		b.get("slow 1")
		refusals := make(chan replica.Message, 2)
		for _, name := range []string{"slow 2", "slow 3"} {
			env := replica.Envelope{From: self, Epoch: epoch, Deadline: time.Now().Add(time.Second), Message: replica.Read{Key: named(name)}}
			if err := b.Submit(env, func(a replica.Envelope) { refusals <- a.Message }); err != nil {
				t.Fatal(err)
			}
		}
		next := b.get("slow 2")
		time.Sleep(2 * time.Second) // in the bubble
		b.disk.release()
		b.wantValues(next, "a")
		if len(refusals) != 2 || b.disk.reads != 2 {
			t.Errorf("%d late requests are answered, after %d reads", len(refusals), b.disk.reads)
		}
	})
}

func TestOnlyBackgroundReadsYield(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, yields := config(t, 1), make(chan struct{}, 100)
		c.Executors, c.CacheBytes = 1, 0
		c.Yield = func() { yields <- struct{}{} }
		pool, err := executor.Open(c, simstore.New())
		if err != nil {
			t.Fatal(err)
		}
		defer pool.Close()
		b := readBench{Pool: pool, t: t}
		b.put("a", "1")
		b.put("b", "2")
		b.wantValues(b.get("a"), "1")
		if len(yields) > 0 {
			t.Error("a client's request has yielded")
		}
		answer := <-b.send(replica.ScanObjects{})
		if n := pool.Usage().ClientRequests; len(yields) < 2 || n != 3 {
			t.Errorf("%d yields and %d requests of clients after %+v", len(yields), n, answer)
		}
	})
}
