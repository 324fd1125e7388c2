package member

import (
	"context"
	"time"

	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/internal/access/pacing"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/internal/feature/redis/store"
	"github.com/ringd/ringd/internal/format/redisdb"
	"github.com/ringd/ringd/internal/member/observe"
	"github.com/ringd/ringd/internal/monitor/metrics"
	"github.com/ringd/ringd/internal/peer"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/quorum/liveness"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// redisStore executes Redis commands, both from the member's own clients and forwarded by other
// members. Because of forwarding, every member has one, even without --redis.
type redisStore struct {
	*sharedState
	store *store.Store
}

func newRedisStore(m *Member) *redisStore {
	set := m.metrics
	return &redisStore{sharedState: &m.sharedState, store: store.New(redisAdapter{m}, store.Counters{
		Writes: &set.RedisWrites.Int64, Repeats: &set.RedisRepeats.Int64, Transactions: &set.RedisTransactions.Int64,
		Waits: &set.RedisWaits.Int64, Settled: &set.RedisSettled.Int64, SharedCommits: &set.RedisSharedCommits.Int64,
		Joint: &set.JointTransactions.Int64,
	}, m.limits)}
}

// forClients returns the store, or an error if the member is not serving.
func (r *redisStore) forClients() (*store.Store, error) {
	if !r.serving.Load() {
		return nil, errNotServing
	}
	return r.store, nil
}

// receive executes a batch of commands that another member has forwarded.
func (r *redisStore) receive(env replica.Envelope, batch replica.RedisBatch, reply func(replica.Envelope)) {
	r.store.Receive(batch, func(answer replica.RedisAnswer, err error) {
		if err != nil {
			reply(answerTo(env, replica.Failure{Err: replica.AsError(err)}))
			return
		}
		reply(answerTo(env, answer))
	})
}

func (r *redisStore) sweep() { r.store.Sweep(r.ctx) }

func (r *redisStore) collect() {
	r.store.Collect(func(id keyset.ID, err error) {
		event.ReclaimFailed.Report(r.config.Logger, "database", id.DB, "key", id.Name, "error", err)
	})
}

func (r *redisStore) stop() error {
	r.store.Close()
	return nil
}

// redisAdapter adapts a member to the interface store.Member. The store is closed before the member
// stops serving.
type redisAdapter struct{ *Member }

func (h redisAdapter) ID() ring.MemberID { return h.node.ID() }

func (h redisAdapter) IsUp(id ring.MemberID) bool { return h.coord.Reaches(id) }

func (h redisAdapter) CheckQuota(db int) error {
	return h.quotas.Check(account.Range{Type: replica.RedisType, Bucket: account.Bucket(redisdb.Bucket(db))})
}

func (h redisAdapter) KeepsWaiting(now time.Time, w liveness.OwnerWait) bool {
	return h.coord.KeepsWaiting(now, w)
}

func (h redisAdapter) OwnersHealth(now time.Time, owners []ring.MemberID) liveness.Health {
	return h.coord.OwnersHealth(now, owners)
}

func (h redisAdapter) BeginReads(reads []store.ReadRequest) {
	h.coord.BeginGets(h.ctx, len(reads), func(i int) (replica.Get, func(quorum.Result, error)) {
		return reads[i].Get(), reads[i].Done
	})
}

func (h redisAdapter) BeginPeek(k replica.Key, deadline time.Time, done func(causal.Object, error)) {
	clusterState := h.node.State()
	h.coord.AskLocal(replica.Envelope{
		From:      h.ID(),
		To:        h.ID(),
		Epoch:     clusterState.Ring.Epoch(),
		Partition: clusterState.Partition(k),
		Deadline:  deadline,
		Message:   replica.Read{Key: k, Full: true},
	}, func(answer replica.Envelope) {
		if f, ok := answer.Message.(replica.Failure); ok {
			done(causal.Object{}, f.Err)
		} else if found := answer.Message.(replica.ReadAnswer).Object; len(found) > 0 {
			done(causal.DecodeObject(found))
		} else {
			done(causal.Object{}, nil)
		}
	})
}

func (h redisAdapter) BeginLead(w replica.Write, deadline time.Time, done func(quorum.Result, error)) {
	h.coord.BeginLead(h.ctx, w, deadline, done)
}

func (h redisAdapter) JointCoordinator(keys []replica.Key) (ring.MemberID, bool) {
	return h.coord.JointCoordinator(keys)
}

func (h redisAdapter) WriteJointly(t *replica.Transact, deadline time.Time) (*replica.TransactAnswer, error) {
	return h.coord.WriteJointly(h.ctx, t, deadline)
}

func (h redisAdapter) WriteUncounted(ctx context.Context, w replica.Write) (quorum.Result, error) {
	return h.coord.Write(ctx, w, false)
}

func (h redisAdapter) Forward(
	to ring.MemberID, m replica.RedisBatch, deadline time.Time, done func(replica.RedisAnswer, error),
) {
	h.metrics.Forwarded.Inc()
	env := replica.Envelope{From: h.ID(), To: to, Epoch: h.node.State().Ring.Epoch(), Deadline: deadline, Message: m}
	h.peers.Send(env, func(answer replica.Envelope, lost error) {
		switch a := answer.Message.(type) {
		case replica.RedisAnswer:
			done(a, nil)
		case replica.Failure:
			h.coord.Learn(to, answer.Epoch, a)
			done(replica.RedisAnswer{}, a.Err)
		default:
			e := replica.Errorf(replica.KindNotOwner, "member %s can't be reached: %v", h.node.NameOf(to), lost)
			e.MaybeApplied = lost == nil || peer.MayHaveArrived(lost)
			done(replica.RedisAnswer{}, e)
		}
	})
}

// ReadRanges charges the keys that commands such as SCAN and KEYS go through.
func (h redisAdapter) ReadRanges(
	ctx context.Context, partitions []ring.PartitionID, ask replica.Range, o replica.Options,
) ([]quorum.Parts, error) {
	return pacing.ReadPage(ctx, func() (pages []quorum.Parts, size pacing.Size, err error) {
		pages, err = h.Member.ReadRanges(ctx, partitions, ask, o)
		for _, page := range pages {
			size.Records += len(page.Parts)
		}
		return pages, size, err
	})
}

func (h redisAdapter) Observe(ctx context.Context, o store.CallStats) {
	seen := observe.Request{Context: ctx, Op: metrics.Get, Key: o.Key, Bytes: o.Bytes, Began: o.Began}
	if o.IsWrite {
		seen.Op = metrics.Put
	}
	h.observer.Record(seen, new(quorum.Result), o.Err)
}

func (h redisAdapter) ReportContention(id keyset.ID) {
	event.RedisContended.Report(h.config.Logger, "database", id.DB, "key", id.Name)
}
