package quotas

import (
	"context"
	"encoding/json"
	"sync"
	"time"

	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/ring"
)

// The queries between members. The answer to both is a list of reports in JSON.
const (
	// queryMeasured asks for the partitions that the member measures.
	queryMeasured = "quotas-measured"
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
)

// usageReport is the usage of one quota.
type usageReport struct {
	Buckets          account.Range `json:"buckets"`
	BytesByPartition map[int]int64 `json:"bytes"`
}

// IsQuery reports whether another member's query is for Tracker.Answer.
func IsQuery(query []byte) bool { return string(query) == queryMeasured || string(query) == queryKnown }

// Answer answers the query of another member.
func (t *Tracker) Answer(query []byte) ([]byte, error) {
	var reports []usageReport
	for _, q := range t.current.Load().byBuckets {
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

// Exchange keeps asking the other members for their measurements, until ctx ends.
func (t *Tracker) Exchange(ctx context.Context) {
	var hasAnswered, isAsked sync.Map // their keys are members
	var asking sync.WaitGroup
	defer asking.Wait()
	t.repeat(ctx, func(set *quotaSet) time.Duration {
		members := t.config.State().Members
		for id := range members {
			if id == t.config.Self || !t.config.Reaches(id) {
				continue
			}
			if _, isWaiting := isAsked.LoadOrStore(id, true); isWaiting {
				continue // a member that hangs must not delay the figures of the others
			}
			query := queryKnown
			if _, ok := hasAnswered.Load(id); ok {
				query = queryMeasured
			}
			asking.Go(func() {
				defer isAsked.Delete(id)
				// After an error, the last figures stay. Other alarms report members that don't answer.
				if err := t.ask(ctx, set, id, query); err == nil {
					hasAnswered.Store(id, true)
				}
			})
		}
		return max(exchangeEvery, pausePerMember*time.Duration(len(members)))
	})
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
		if bytes, ok := r.BytesByPartition[i]; ok && !q.partitions[i].isOwn.Load() {
			q.setBytesLocked(i, bytes)
		}
	}
}
