package quotas

import (
	"bytes"
	"context"
	"encoding/json"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/ring"
)

// The queries between members. Each answer is a list of reports in JSON.
const (
	// queryMeasured asks for the partitions that the member measures.
	queryMeasured = "quotas-measured"
	// queryRecent, followed by a duration, is like queryMeasured. It leaves out the quotas that the member
	// has not measured for that long, so that idle quotas cost little.
	queryRecent = "quotas-measured-within "
	// queryKnown asks for all partitions. A member sends it after its start, because it may need a
	// long time to measure its own.
	queryKnown = "quotas-known"
)

const (
	// exchangeEvery is the pause between two rounds of queries. A large cluster pauses for
	// pausePerMember times its members instead, so that no member sends more than 40 queries a second.
	exchangeEvery  = 200 * time.Millisecond
	pausePerMember = 25 * time.Millisecond
	// answerWithin is how long a round waits for a member that hangs.
	answerWithin = 2 * time.Second
	// askAllEvery is how often a member asks for the idle quotas too. It may have ignored their last
	// figures, because it did not know the quota yet, or still measured the partition itself.
	askAllEvery = 10 * time.Second
)

// usageReport is the usage of one quota.
type usageReport struct {
	Buckets          account.Range `json:"buckets"`
	BytesByPartition map[int]int64 `json:"bytes"`
}

// IsQuery reports whether another member's query is for Tracker.Answer.
func IsQuery(query []byte) bool {
	return string(query) == queryKnown || bytes.HasPrefix(query, []byte(queryMeasured))
}

// Answer answers the query of another member.
func (t *Tracker) Answer(query []byte) ([]byte, error) {
	var since time.Time
	if text, ok := strings.CutPrefix(string(query), queryRecent); ok {
		within, err := time.ParseDuration(text)
		if err != nil {
			return nil, err
		}
		since = clock.Now().Add(-within)
	}
	var reports []usageReport
	for _, q := range t.current.Load().byBuckets {
		if q.lastMeasured().Before(since) {
			continue
		}
		r := usageReport{Buckets: q.buckets, BytesByPartition: make(map[int]int64)}
		for i := range q.partitions {
			p := &q.partitions[i]
			if p.isOwn.Load() || (string(query) == queryKnown && p.bytes.Load() > 0) {
				r.BytesByPartition[i] = p.bytes.Load()
			}
		}
		reports = append(reports, r)
	}
	return json.Marshal(reports)
}

// peerExchange is the state of the exchange with one other member.
type peerExchange struct {
	// isWaiting is set while a query is in flight. Only that query's goroutine uses the other fields.
	isWaiting atomic.Bool
	// askedAt is when the last answered query was sent, and askedAllAt when the last queryMeasured was.
	askedAt, askedAllAt time.Time
}

// Exchange keeps asking the other members for their measurements, until ctx ends.
func (t *Tracker) Exchange(ctx context.Context) {
	peers := make(map[ring.MemberID]*peerExchange)
	var asking sync.WaitGroup
	defer asking.Wait()
	t.repeat(ctx, func(set *quotaSet) time.Duration {
		members := t.config.State().Members
		for id := range members {
			if id == t.config.Self || !t.config.Reaches(id) {
				continue
			}
			if peers[id] == nil {
				peers[id] = new(peerExchange)
			}
			peer := peers[id]
			if peer.isWaiting.Swap(true) {
				continue // a member that hangs must not delay the figures of the others
			}
			asking.Go(func() {
				defer peer.isWaiting.Store(false)
				t.exchangeWith(ctx, set, id, peer)
			})
		}
		return max(exchangeEvery, pausePerMember*time.Duration(len(members)))
	})
}

func (t *Tracker) exchangeWith(ctx context.Context, set *quotaSet, member ring.MemberID, peer *peerExchange) {
	now := clock.Now()
	var query string
	switch {
	case peer.askedAt.IsZero():
		query = queryKnown
	case now.Sub(peer.askedAllAt) >= askAllEvery:
		query = queryMeasured
	default:
		within := now.Sub(peer.askedAt) + answerWithin // the query may take that long to arrive
		query = queryRecent + within.String()
	}
	if err := t.ask(ctx, set, member, query); err != nil {
		return // The last figures stay. Other alarms report members that don't answer.
	}
	peer.askedAt = now
	if query == queryMeasured {
		peer.askedAllAt = now
	}
}

func (t *Tracker) ask(ctx context.Context, set *quotaSet, member ring.MemberID, query string) error {
	ctx, cancel := context.WithTimeout(ctx, answerWithin)
	defer cancel()
	answer, err := t.config.Query(ctx, member, []byte(query))
	if err != nil {
		return err
	}
	var reports []usageReport
	if err := json.Unmarshal(answer, &reports); err != nil {
		return err
	}
	for _, r := range reports {
		if q := set.byBuckets[r.Buckets]; q != nil {
			q.adopt(r)
		}
	}
	return nil
}

// adopt takes another member's figures for the partitions that this member has not measured.
func (q *trackedQuota) adopt(r usageReport) {
	q.setting.Lock()
	defer q.setting.Unlock()
	for i := range q.partitions {
		if used, ok := r.BytesByPartition[i]; ok && !q.partitions[i].isOwn.Load() {
			q.setBytesLocked(i, used)
		}
	}
}
