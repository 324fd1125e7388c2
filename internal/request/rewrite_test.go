package request

import (
	"context"
	"errors"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
)

// divided is a member whose owners differ about a key. Package member tests these operations with owners that agree.
type divided struct {
	*instantMember
	bucketType replica.BucketType
	// ofQuorum is what a quorum of the owners has, and ofAll what all have. If ofAll is nil, an owner is away.
	ofQuorum causal.Object
	ofAll    *causal.Object
	// refusal is the error of every write.
	refusal error
	// repairError is the error of every read that waits for a repair.
	repairError error

	isRepaired bool
	writes     []replica.Write
	fetches    []replica.Options
}

func newDivided(ofQuorum causal.Object) *divided {
	return &divided{instantMember: newInstant(), bucketType: replica.NewBucketType(replica.DefaultBucketType, 3), ofQuorum: ofQuorum}
}

var errAway = replica.Errorf(replica.KindUnavailable, "an owner is away")

func (m *divided) BucketType(context.Context, string) (replica.BucketType, error) {
	return m.bucketType, nil
}

func (m *divided) Get(_ context.Context, g replica.Get) (quorum.Result, error) {
	m.isRepaired = m.isRepaired || g.Options.RepairBlocking == replica.On
	if m.isRepaired && m.repairError != nil {
		return quorum.Result{}, m.repairError
	}
	o := &m.ofQuorum
	if g.Options.R == replica.All {
		o = m.ofAll
	}
	if o == nil {
		return quorum.Result{}, errAway
	}
	return quorum.Result{Object: *o, Context: causal.Context{Seen: o.Context}}, nil
}

func (m *divided) Parts(_ context.Context, _ replica.Parts, o replica.Options) (quorum.Parts, error) {
	m.fetches = append(m.fetches, o)
	return quorum.Parts{}, errAway
}

func (m *divided) Write(_ context.Context, w replica.Write) (quorum.Result, error) {
	m.writes = append(m.writes, w)
	return quorum.Result{}, m.refusal
}

var dividedKey = &ringdv1.Key{Bucket: []byte("b"), Key: []byte("k")}

func TestOverwriteKeepsWhatFollowedAnEarlierAttempt(t *testing.T) {
	drawn := time.Now()
	id := causal.NewRequestID(drawn, [10]byte{1})
	older := causal.Sibling{Value: []byte("older"), Time: causal.HLC(0).Next(drawn.Add(-time.Second))}
	newer := causal.Sibling{Value: []byte("newer"), Time: causal.HLC(0).Next(drawn.Add(time.Second))}
	both := objectOf(older, newer)
	spent := causal.Object{Context: both.Context, Siblings: both.Siblings, Spent: []causal.RequestID{id}}
	for name, c := range map[string]struct {
		ofQuorum   causal.Object
		ofAll      *causal.Object
		replaced   []string
		isRepaired bool
	}{
		"no value is newer than the id":     {ofQuorum: objectOf(older), replaced: []string{"older"}},
		"no owner knows of an attempt":      {ofQuorum: both, ofAll: &both, replaced: []string{"older", "newer"}},
		"an owner can't be asked":           {ofQuorum: both, replaced: []string{"older"}},
		"the quorum has an attempt":         {ofQuorum: objectOf(newer, causal.Sibling{Request: id, Once: true}), isRepaired: true},
		"the quorum remembers an attempt":   {ofQuorum: spent, isRepaired: true},
		"only the last owner remembers one": {ofQuorum: both, ofAll: &spent, isRepaired: true},
	} {
		m := newDivided(c.ofQuorum)
		m.ofAll = c.ofAll
		must(New(m, nil).overwrite(t.Context(), &ringdv1.OverwriteRequest{
			Key: dividedKey, RequestId: id[:], Options: &ringdv1.WriteOptions{Delivery: ringdv1.Delivery_DELIVERY_EXACTLY_ONCE},
		}))
		var replaced []string
		for _, s := range c.ofQuorum.Siblings {
			if m.writes[0].Context.Covers(s.Dot) {
				replaced = append(replaced, string(s.Value))
			}
		}
		equal(t, name+": the replaced values", replaced, c.replaced)
		equal(t, name+": whether the owners were repaired", m.isRepaired, c.isRepaired)
	}
}

func TestOverwriteThatFindsAnEarlierAttemptMayBeApplied(t *testing.T) {
	id := causal.NewRequestID(time.Now(), [10]byte{1})
	m := newDivided(objectOf(causal.Sibling{Request: id, Once: true}))
	m.repairError = errAway
	_, err := New(m, nil).overwrite(t.Context(), &ringdv1.OverwriteRequest{
		Key: dividedKey, RequestId: id[:], Options: &ringdv1.WriteOptions{Delivery: ringdv1.Delivery_DELIVERY_EXACTLY_ONCE},
	})
	equal(t, "maybe_applied", Detail(err).MaybeApplied, true)
}

func TestExpireRepeatsOnlyWritesWithoutEffect(t *testing.T) {
	expire := func(t *testing.T, refusal *replica.Error, timeout time.Duration) ([]replica.Write, *replica.Error) {
		m := newDivided(objectOf(causal.Sibling{Value: []byte("v")}))
		m.bucketType = strictType()
		m.refusal = refusal
		_, err := New(m, nil).expire(t.Context(), &ringdv1.ExpireRequest{
			Key: dividedKey, Ttl: durationpb.New(time.Hour), Options: &ringdv1.WriteOptions{Timeout: durationpb.New(timeout)},
		})
		e, _ := errors.AsType[*replica.Error](err)
		return m.writes, e
	}
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		writes, err := expire(t, replica.Errorf(replica.KindPrecondition, "the key was written"), time.Second)
		equal(t, "the error at the deadline", err.Kind, replica.KindAborted)
		equal(t, "whether the timeout was kept", time.Since(began) <= time.Second, true)
		equal(t, "whether two attempts have one id", writes[0].Request == writes[1].Request, false)

		unknown := &replica.Error{Kind: replica.KindAborted, MaybeApplied: true}
		writes, err = expire(t, unknown, time.Second)
		equal(t, "the error of an unknown outcome", err, unknown)
		equal(t, "the writes after an unknown outcome", len(writes), 1)
	})
}

func TestIncrementWhoseCountIsNotKnown(t *testing.T) {
	m := newDivided(causal.Object{})
	m.bucketType.Data.Kind = crdt.Counter
	_, err := New(m, nil).increment(t.Context(), &ringdv1.IncrementRequest{Key: dividedKey, By: 1})
	equal(t, "the writes", len(m.writes), 1)
	equal(t, "the code", Detail(err).Code, CodeUnknownOutcome)
	equal(t, "maybe_applied", Detail(err).MaybeApplied, true)
}

func TestIncrementReadsFromFallbacksAsItWrites(t *testing.T) {
	for want, options := range map[replica.Tri]*ringdv1.WriteOptions{replica.On: {Sloppy: new(true)}, replica.Off: {Sloppy: new(false)}} {
		m := newDivided(causal.Object{})
		m.bucketType.Data.Kind = crdt.Counter
		_, _ = New(m, nil).increment(t.Context(), &ringdv1.IncrementRequest{Key: dividedKey, By: 1, Options: options})
		equal(t, "sloppy", m.fetches[0].Sloppy, want)
	}
}

func TestCountBeyondAnInt64(t *testing.T) {
	for wide, nearest := range map[string]int64{"9223372036854775808": math.MaxInt64, "-9223372036854775809": math.MinInt64} {
		got := countFromEntries([]*ringdv1.Entry{{Value: &ringdv1.Entry_WideCounter{WideCounter: wide}}})
		equal(t, "the count", got.Count, nearest)
		equal(t, "the wide count", got.WideCount, wide)
	}
}
