package quotas

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/format/callresult"
	"github.com/ringd/ringd/internal/testing/nodetest"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/storage/simstore"
)

// Each key of a member has 100 bytes, and its quota is for 2,000 of them.
const keyBytes, keysMax = 100, 2000

// testMember is a Tracker on a store that takes a millisecond of the fake clock for each record.
type testMember struct {
	*Tracker
	*simstore.Store
	t        *testing.T
	scanned  atomic.Int64
	isBroken atomic.Bool
	// isRelieved says that another member measures the partitions.
	isRelieved atomic.Bool
}

func (m *testMember) Scan(lower, upper []byte, yield func(key, value []byte) bool) error {
	if m.isBroken.Load() {
		return errors.New("the disk is offline")
	}
	return m.Store.Scan(lower, upper, func(key, value []byte) bool {
		m.scanned.Add(1)
		time.Sleep(time.Millisecond)
		return yield(key, value)
	})
}

func withMember(t *testing.T, test func(*testMember)) {
	node, dir := nodetest.Idle(t)
	clusterState := node.State()
	limited := replica.NewBucketType("t", 1)
	limited.Quotas = limited.Quotas.With(replica.Quota{BytesMax: keysMax * keyBytes})
	clusterState.BucketTypes["t"] = limited
	synctest.Test(t, func(t *testing.T) {
		m := &testMember{t: t, Store: simstore.New()}
		m.Tracker = New(Config{
			Self:      dir.ID(),
			State:     func() *state.State { return clusterState },
			Reaches:   func(ring.MemberID) bool { return !m.isRelieved.Load() },
			ExpiredBy: time.Now,
			Logger:    slog.New(slog.DiscardHandler),
		})
		ended := make(chan struct{})
		t.Cleanup(func() { <-ended })
		go func() {
			defer close(ended)
			m.Measure(t.Context(), m)
		}()
		m.Follow()
		test(m)
	})
}

func (m *testMember) change(b *storage.Batch) {
	if _, err := m.Apply(b); err != nil {
		m.t.Fatal(err)
	}
	m.Observe(b.Ops())
}

// put writes the keys in [from, to), all into one partition.
func (m *testMember) put(from, to int, expiry int64) {
	value := causal.Sibling{Dot: causal.Dot{Actor: 1, Counter: 1}, Value: make([]byte, 95), ValueSize: 95, Expiry: expiry}
	record := causal.AppendObject(nil, causal.Write(causal.Object{}, causal.Context{}, value))
	var b storage.Batch
	for i := from; i < to; i++ {
		b.Set(storage.AppendDataKey(nil, 0, []byte("t"), []byte("b"), fmt.Appendf(nil, "%05d", i)), record)
	}
	m.change(&b)
}

func (m *testMember) refuses() bool { return m.Check(account.Range{Type: "t", Bucket: "b"}) != nil }

func (m *testMember) countsAfter(d time.Duration, keys int64) {
	m.t.Helper()
	time.Sleep(d)
	if got := m.Read()[0].UsedBytes; got != keys*keyBytes {
		m.t.Errorf("got %d bytes, want %d", got, keys*keyBytes)
	}
}

func TestAWriterStopsNearTheLimit(t *testing.T) {
	withMember(t, func(m *testMember) {
		keys := 0
		for ; !m.refuses() && keys < 2*keysMax; keys += 25 {
			m.put(keys, keys+25, 0)
			time.Sleep(time.Second)
		}
		if keys < keysMax || keys > keysMax*9/8 {
			m.t.Errorf("the writer has stopped after %d keys", keys)
		}
		m.countsAfter(20*time.Second, int64(keys))
		var b storage.Batch
		b.DeleteRange(storage.DataRange(0))
		m.change(&b)
		m.countsAfter(time.Second, 0)
	})
}

func TestOverwritesAndExpiredValuesDoNotCount(t *testing.T) {
	withMember(t, func(m *testMember) {
		for range 3 {
			m.put(0, keysMax-1, time.Now().Add(time.Minute).UnixMilli())
			m.countsAfter(10*time.Second, keysMax-1)
		}
		m.countsAfter(3*time.Minute, 0)
	})
}

func TestScansCostWhatChanges(t *testing.T) {
	withMember(t, func(m *testMember) {
		m.put(0, 1000, 0)
		m.countsAfter(10*time.Second, 1000)
		m.scanned.Store(0)
		time.Sleep(5 * time.Minute)
		if n := m.scanned.Load(); n > 0 {
			m.t.Errorf("%d records were scanned without a change", n)
		}
		for i := range 90 {
			m.put(1000+i, 1001+i, 0)
			time.Sleep(time.Second)
		}
		if n := m.scanned.Load(); n > 2500 {
			m.t.Errorf("%d records were scanned for 90 writes", n)
		}
		m.countsAfter(time.Minute, 1090)
	})
}

func TestAFailedScanKeepsTheLastUsage(t *testing.T) {
	withMember(t, func(m *testMember) {
		m.put(0, 10, 0)
		m.countsAfter(time.Second, 10)
		m.isBroken.Store(true)
		m.put(10, 20, 0)
		m.countsAfter(10*time.Second, 10)
		m.isBroken.Store(false)
		m.countsAfter(retryAfter, 20)
	})
}

func TestUsageFollowsTheMemberThatMeasuresNow(t *testing.T) {
	withMember(t, func(m *testMember) {
		m.put(0, 10, 0)
		m.countsAfter(time.Second, 10)
		m.isRelieved.Store(true)
		m.countsAfter(time.Second, 10)

		report := usageReport{BytesByPartition: map[int]int64{0: 30 * keyBytes}}
		for _, quota := range m.current.Load().byBuckets {
			quota.adopt(report)
		}
		m.countsAfter(time.Second, 30)

		m.isRelieved.Store(false)
		m.countsAfter(time.Second, 10)
	})
}

func TestARestartedMemberLearnsWhatOthersRemember(t *testing.T) {
	withMember(t, func(m *testMember) {
		m.put(0, 10, 0)
		m.countsAfter(time.Second, 10)
		// Each listener asks only the one before it, and measures nothing.
		for range 2 {
			asked, config := m, m.config
			config.Self = ring.MemberID{1}
			config.Query = func(_ context.Context, _ ring.MemberID, query []byte) ([]byte, error) { return asked.Answer(query) }
			m = &testMember{t: m.t, Tracker: New(config)}
			m.Follow()
			go m.Exchange(m.t.Context())
			m.countsAfter(time.Second, 10)
		}
	})
}

func TestAHungMemberDoesNotDelayTheFiguresOfOthers(t *testing.T) {
	withMember(t, func(m *testMember) {
		hung := ring.MemberID{2}
		clusterState := *m.config.State()
		clusterState.Members = map[ring.MemberID]state.Member{m.config.Self: {}, hung: {}}
		var unanswered atomic.Int64
		config := m.config
		config.Self = ring.MemberID{1}
		config.State = func() *state.State { return &clusterState }
		config.Query = func(ctx context.Context, to ring.MemberID, query []byte) ([]byte, error) {
			if to != hung {
				return m.Answer(query)
			}
			unanswered.Add(1)
			<-ctx.Done()
			return nil, ctx.Err()
		}
		listener := &testMember{t: m.t, Tracker: New(config)}
		listener.Follow()
		go listener.Exchange(m.t.Context())
		const steps = 3
		for keys := 1; keys <= steps; keys++ {
			m.put(keys-1, keys, 0)
			listener.countsAfter(answerWithin/(steps+1), int64(keys))
		}
		if n := unanswered.Load(); n != 1 {
			m.t.Errorf("the hung member has %d queries in flight, want 1", n)
		}
		time.Sleep(answerWithin)
		if n := unanswered.Load(); n != 2 {
			m.t.Errorf("the hung member got %d queries, want another after the first has timed out", n)
		}
	})
}

func TestIdleQuotasAreRarelyExchanged(t *testing.T) {
	withMember(t, func(m *testMember) {
		m.put(0, 10, 0)
		var reports atomic.Int64
		var isForgetful atomic.Bool
		config := m.config
		config.Self = ring.MemberID{1}
		config.Query = func(_ context.Context, _ ring.MemberID, query []byte) ([]byte, error) {
			if !IsQuery(query) {
				m.t.Errorf("%q does not count as a query", query)
			}
			if isForgetful.Load() {
				return []byte("[]"), nil
			}
			answer, err := m.Answer(query)
			reports.Add(int64(bytes.Count(answer, []byte(`"buckets"`))))
			return answer, err
		}
		listener := &testMember{t: m.t, Tracker: New(config)}
		listener.Follow()
		go listener.Exchange(m.t.Context())
		listener.countsAfter(5*time.Second, 10)
		reports.Store(0)
		listener.countsAfter(time.Minute, 10)
		if n := reports.Load(); n > 6 {
			m.t.Errorf("an idle quota was reported %d times in a minute", n)
		}

		m.put(10, 20, 0)
		listener.countsAfter(time.Second, 20)

		isForgetful.Store(true)
		m.put(20, 30, 0)
		listener.countsAfter(time.Minute, 20)
		isForgetful.Store(false)
		listener.countsAfter(askAllEvery+time.Second, 30)
	})
}

func TestAResultCountsOnlyForTheQuotasOfItsService(t *testing.T) {
	result := callresult.Key("t", "orders2", "receipt")
	key := storage.AppendDataKey(nil, 0, []byte(replica.OwnType), []byte(replica.ExpiringBucket), []byte(result))
	for buckets, want := range map[account.Range]bool{
		{Type: "t"}:                                 true,
		{Type: "t", Bucket: "orders2"}:              true,
		{Type: "t", Bucket: "orders", Prefix: true}: true,
		{Type: "t", Bucket: "orders"}:               false,
		{Type: "other"}:                             false,
	} {
		q := &trackedQuota{buckets: buckets}
		record := storage.Range{Lower: key, Upper: append(bytes.Clone(key), 0)}
		if got := record.Overlaps(q.rangesIn(0)); got != want {
			t.Errorf("the quota of %+v counts the result: %v", buckets, got)
		}
	}
}
