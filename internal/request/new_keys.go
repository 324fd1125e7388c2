package request

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/emptypb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/access/pacing"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// A batch or a restore first passes its simple puts to the member in bundles. A bundle is a set of
// puts to one partition that share their messages. The member writes the puts whose keys are new,
// and skips the others, which then run one by one. So bundling changes a put's cost, not its result.

// NewKeysWriter is a Member that can write several new keys of one partition together.
type NewKeysWriter interface {
	// PutNewKeys executes the writes whose keys are new, and returns one result per write (see
	// quorum.NewPutOfNewKeys). An error applies to all the writes.
	PutNewKeys(ctx context.Context, writes []replica.Write) ([]replica.WriteResult, error)
}

const (
	// bundleMin is the minimum number of puts in a bundle (puts to one partition that are sent
	// together). A smaller bundle is not worth delaying the request's other puts.
	bundleMin = 4
	// bundleMax limits the puts that are sent to a partition together. That many occupy a vnode's
	// executor for about half a millisecond, and larger bundles would save little more.
	bundleMax = 64
	// bundledBytesMax is the largest value that is bundled with other puts. Larger puts gain little,
	// because their size dominates their cost.
	bundledBytesMax = 4 << 10
	// tableWithin is the timeout of a table, the large bundle of a restore. It is below the 30 seconds for
	// which ringctl waits.
	tableWithin = 20 * time.Second
)

// bundleCandidate is a put that is simple enough to be sent together with other puts to its
// partition.
type bundleCandidate struct {
	index     int // position of the put in its request
	partition ring.PartitionID
	write     *replica.Write
}

// bundleBuilder groups the simple puts of a batch or restore by partition, so that they can be sent
// together.
type bundleBuilder struct {
	clusterState *state.State
	all          []bundleCandidate
	// makesTables lets at least quorum.TableWritesMin puts of one partition stay in one bundle, which
	// the owners ingest as a table. They ingest none of a bucket type with secondary indexes.
	makesTables bool
}

// canBundle reports whether it is worth trying to bundle a request's n puts by partition.
func (c *Core) canBundle(n int) bool {
	_, ok := c.member.(NewKeysWriter)
	return ok && n >= bundleMin
}

// add makes the write of a plain value a candidate for a bundle, if it is simple enough.
// Rate-limited bucket types are excluded, because admission has to count each of their puts.
func (o *bundleBuilder) add(index int, w replica.Write) {
	t, ok := o.clusterState.BucketType(w.Key.Type)
	if !ok || t.Linearizable || t.RequestRate > 0 {
		return
	}
	isSimple := w.Context.Empty() && !w.Once && w.Return == replica.ReturnNothing
	if isSimple && len(w.Value) <= bundledBytesMax {
		o.all = append(o.all, bundleCandidate{index, o.clusterState.Partition(w.Key), new(w)})
	}
}

// bundles sorts the candidates and splits them into bundles. The keys of a bundle are in storage
// order, which makes inserting them cheaper.
func (o *bundleBuilder) bundles() (all [][]bundleCandidate) {
	slices.SortFunc(o.all, func(a, b bundleCandidate) int {
		if a.partition != b.partition {
			return cmp.Compare(a.partition, b.partition)
		}
		k, l := &a.write.Key, &b.write.Key
		return cmp.Or(strings.Compare(k.Type, l.Type), strings.Compare(k.Bucket, l.Bucket),
			strings.Compare(k.Key, l.Key), a.index-b.index)
	})
	for rest := o.all; len(rest) > 0; {
		n := 1
		for n < len(rest) && rest[0].canShareBundle(rest[n]) {
			n++
		}
		all = o.appendBundles(all, rest[:n])
		rest = rest[n:]
	}
	return all
}

// appendBundles appends the bundles for puts that can all share one.
func (o *bundleBuilder) appendBundles(all [][]bundleCandidate, puts []bundleCandidate) [][]bundleCandidate {
	isLargeEnough := o.makesTables && len(puts) >= quorum.TableWritesMin
	if isLargeEnough && o.clusterState.BucketTypes[puts[0].write.Key.Type].Indexes == "" {
		for _, put := range puts {
			put.write.Options.Timeout = tableWithin
		}
		return append(all, puts)
	}
	for bundle := range slices.Chunk(puts, bundleMax) {
		if len(bundle) >= bundleMin {
			all = append(all, bundle)
		}
	}
	return all
}

func (o bundleCandidate) canShareBundle(other bundleCandidate) bool {
	a, b := o.write, other.write
	return o.partition == other.partition && a.Key.Type == b.Key.Type && a.Options == b.Options &&
		a.IfAbsent == b.IfAbsent
}

// putBundles writes the puts collected in o, bundled by partition. It calls ended(), from any
// goroutine, for each put that was written or has failed. The caller must execute the remaining
// puts individually.
func (c *Core) putBundles(ctx context.Context, o *bundleBuilder, ended func(bundleCandidate, quorum.Result, error)) {
	bundles := o.bundles()
	c.workers.Each(len(bundles), func(i int) {
		b := &putBundle{writes: make([]replica.Write, len(bundles[i]))}
		for j, put := range bundles[i] {
			b.writes[j] = *put.write
		}
		_, err := c.subrequest(ctx, bundlePut, b)
		if !b.isAdmitted {
			return // the caller retries each put separately, so one refused admission doesn't fail them all
		}
		for j, put := range bundles[i] {
			if err != nil {
				ended(put, quorum.Result{}, err)
			} else if r := &b.written[j]; !r.Context.Empty() {
				ended(put, quorum.Result{Context: r.Context, Siblings: r.Siblings}, nil)
			}
		}
	})
}

// putBundle is an internal request that writes several new keys of one partition.
type putBundle struct {
	writes     []replica.Write
	isAdmitted bool
	written    []replica.WriteResult
}

// bundleAccesses lists a bundle's puts, which have passed the grants and the quotas already.
func bundleAccesses(c *call, b *putBundle) error {
	for i := range b.writes {
		c.addAccess(accessOf(&b.writes[i]))
	}
	return nil
}

func accessOf(w *replica.Write) bucketAccess {
	size := pacing.Size{Records: 1, Bytes: len(w.Value)}
	return bucketAccess{on: checks.BucketRange(w.Key.Type, w.Key.Bucket), size: size}
}

// refundSkipped takes the puts that a bundle has skipped out of the call's work, because each of them
// is charged when it runs by itself.
func (c *call) refundSkipped(b *putBundle) {
	if len(b.written) == 0 {
		return // the bundle has failed, and its puts with it
	}
	c.accesses = nil
	c.size = pacing.Size{}
	for i, result := range b.written {
		if !result.Context.Empty() {
			c.addAccess(accessOf(&b.writes[i]))
		}
	}
	c.core.pacer.Refund(c.ticket, len(b.writes)-c.size.Records)
}

// bundlePut is the operation that writes a bundle under a single admission permit.
var bundlePut = operationSpec[*putBundle, *emptypb.Empty]{
	accesses: bundleAccesses,
	class:    writes,
	timeout:  func(b *putBundle) *durationpb.Duration { return durationpb.New(b.writes[0].Options.Timeout) },
	run: func(c *Core, ctx context.Context, b *putBundle) (_ *emptypb.Empty, err error) {
		b.isAdmitted = true
		b.written, err = c.member.(NewKeysWriter).PutNewKeys(ctx, b.writes)
		return new(emptypb.Empty), err
	},
}.operation()

// putNewKeys writes the batch's eligible puts in bundles, and removes the finished ones from
// b.waiting. It blocks, so it must not run on the Pipeline's step queue.
func (b *batchRun) putNewKeys(c *Core, clusterState *state.State) {
	if !c.canBundle(len(b.waiting)) {
		return
	}
	ctx, o := b.pipeline.ctx, &bundleBuilder{clusterState: clusterState}
	for i, item := range b.waiting {
		r, ok := item.call.request.(*ringdv1.PutRequest)
		if ok && c.knowsOwners(r.GetKey()) && !checks.IsAtMostOnce(r.Options) && !c.isLongKey(r.GetKey()) {
			if w, err := c.writeFrom(ctx, r); err == nil {
				o.add(i, w)
			}
		}
	}
	c.putBundles(ctx, o, func(put bundleCandidate, result quorum.Result, err error) {
		item := b.waiting[put.index]
		b.waiting[put.index] = nil
		if err != nil {
			b.outcomes[item.index] = item.call.finish(nil, err)
			return
		}
		b.outcomes[item.index] = item.call.finish(c.putResponse(ctx, put.write.Key, replica.ReturnNothing, result), nil)
	})
	b.waiting = slices.DeleteFunc(b.waiting, func(item *batchItem) bool { return item == nil })
}
