package onewriter

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/jepsen/onewriter/model"
)

// bucketKind is a kind of bucket type. Those of data types have the names that ringctl has for them.
type bucketKind string

const (
	plain    bucketKind = "plain"
	lww      bucketKind = "last-write-wins"
	strict   bucketKind = "strict"
	counter  bucketKind = "counter"
	set      bucketKind = "set"
	gset     bucketKind = "gset"
	dataMap  bucketKind = "map"
	register bucketKind = "register"
	flag     bucketKind = "flag"
	hll      bucketKind = "hll"
	// locks is a strict type whose keys are locks.
	locks bucketKind = "locks"
	redis bucketKind = "redis"
)

var (
	valueKinds = []bucketKind{plain, lww, strict}
	dataKinds  = []bucketKind{counter, set, gset, dataMap, register, flag, hll}
	// storedKinds are the kinds that support listings, imports and drops.
	storedKinds = slices.Concat(valueKinds, dataKinds)
)

func (k bucketKind) isData() bool { return slices.Contains(dataKinds, k) }

// isStrict reports whether a majority agrees on each write.
func (k bucketKind) isStrict() bool { return k == strict || k == locks || k == redis }

// flags returns the options that create a type of this kind.
func (k bucketKind) flags() []string {
	switch {
	case k.isData():
		return []string{"--data", string(k)}
	case k.isStrict():
		return []string{"--strict"}
	case k == lww:
		return []string{"--last-write-wins"}
	}
	return nil
}

// Values with shortTTL expire within an episode. Those with longTTL outlive the run.
const (
	shortTTL = 4 * time.Second
	longTTL  = 24 * time.Hour
)

// bucketType is a bucket type and its present settings.
type bucketType struct {
	name string
	kind bucketKind
	// flags are the options that never change.
	flags []string
	// copies is set if every member holds the keys.
	copies bool
	// timed is set if the type sometimes has a default TTL.
	timed bool
	// indexes are those that the type has while the field index is set.
	indexes []string

	ttl                  time.Duration
	feed, index, ordered bool
	// definedAt is when the type got its present settings.
	definedAt time.Duration
}

func (t *bucketType) isSloppy() bool {
	return !t.kind.isStrict() && !slices.Contains(t.flags, "--no-sloppy")
}

func (t *bucketType) settings() []string {
	ttl := "0"
	if t.ttl != model.Never {
		ttl = t.ttl.String()
	}
	flags := []string{"--ttl", ttl, fmt.Sprint("--feed=", t.feed), fmt.Sprint("--ordered=", t.ordered)}
	if t.index {
		flags = append(flags, t.indexFlags("--index")...)
	}
	return flags
}

// indexFlags returns the flag with each of t.indexes.
func (t *bucketType) indexFlags(flag string) (flags []string) {
	for _, index := range t.indexes {
		flags = append(flags, flag, index)
	}
	return flags
}

func (t *bucketType) String() string {
	if t.kind == redis {
		return t.name
	}
	return strings.Join(slices.Concat([]string{t.name}, t.flags, t.settings()), " ")
}

// generateType returns a type with the default quorums. Each optional feature has the given chance.
func (r *clusterRun) generateType(name string, k bucketKind, featurePercent int) *bucketType {
	has := func() bool { return chance(r.rng, featurePercent) }
	t := &bucketType{
		name:    name,
		kind:    k,
		ttl:     model.Never,
		feed:    has() && !r.noStrict,
		index:   has() && !k.isData(),
		ordered: has(),
		flags:   k.flags(),
		indexes: []string{"n"},
	}
	if !r.isMixed() {
		t.indexes = append(t.indexes, compoundIndex)
	}
	if has() {
		t.flags = append(t.flags, "--separator", "/")
	}
	t.copies = chance(r.rng, featurePercent/2) && !k.isStrict()
	if t.copies {
		t.flags = append(t.flags, "--n", "all")
	}
	if chance(r.rng, featurePercent/2) && !k.isStrict() {
		t.flags = append(t.flags, "--repair-blocking")
	}
	if chance(r.rng, featurePercent/2) && !k.isStrict() {
		t.flags = append(t.flags, "--no-sloppy")
	}
	if has() && (k == flag || k == dataMap) {
		t.flags = append(t.flags, "--disable-wins")
	}
	return t
}

// createTypes creates three types of each kind: one without features, one with a feed, an index and
// more, and one with a TTL.
func (r *clusterRun) createTypes(ctx context.Context) error {
	for _, k := range storedKinds {
		timed := r.generateType(string(k)+"-timed", k, 30)
		timed.timed = true
		timed.ttl = shortTTL
		rich := r.generateType(string(k)+"-rich", k, 60)
		rich.feed = !r.noStrict
		rich.ordered = true
		rich.index = !k.isData()
		r.types = append(r.types, r.generateType(string(k), k, 0), rich, timed)
	}
	r.types = append(r.types, r.generateType(string(locks), locks, 0))
	if r.noStrict {
		r.types = filter(r.types, func(t *bucketType) bool { return !t.kind.isStrict() })
	}
	if err := eachOrError(r.types, func(t *bucketType) error { return r.create(ctx, t) }); err != nil {
		return err
	}
	if err := r.awaitTypes(ctx, r.types); err != nil {
		return err
	}
	if err := r.exportSketch(ctx); err != nil || r.noStrict {
		return err
	}
	r.types = append(r.types, &bucketType{name: string(redis), kind: redis, ttl: model.Never})
	return await(ctx, "the Redis port", func(ctx context.Context) error {
		return eachOrError(r.members, func(m *member) error {
			_, err := m.redis(ctx, "0", [][]string{{"GET", "k"}})
			return err
		})
	})
}

func (r *clusterRun) create(ctx context.Context, t *bucketType) error {
	return r.define(ctx, t, append([]string{"bucket-type", "create", t.name}, t.flags...))
}

// define gives the type its settings, with a command of ringctl or with the same request over HTTP.
func (r *clusterRun) define(ctx context.Context, t *bucketType, command []string) error {
	defer func() { t.definedAt = r.now() }()
	args, byRingctl := slices.Concat(command, t.settings()), r.next()/len(r.members)%2 == 0
	return await(ctx, "the type "+t.name, func(ctx context.Context) error {
		m := r.members[r.next()%len(r.members)]
		var err error
		if byRingctl {
			_, err = r.ringctl(ctx, m, args...)
		} else {
			err = m.defineOverHTTP(ctx, args[1], t.name, args[3:])
		}
		if err != nil && t.knownTo(ctx, m) == nil {
			return nil // the answer was lost
		}
		return err
	})
}

// knownTo returns an error unless the member has the type with its present settings.
func (t *bucketType) knownTo(ctx context.Context, m *member) error {
	described, err := m.Admin().DescribeBucketType(ctx, &ringdv1.DescribeBucketTypeRequest{Name: t.name})
	if err != nil {
		return err
	}
	has := described.BucketType
	ttl := has.DefaultTtl.AsDuration()
	if ttl == 0 {
		ttl = model.Never
	}
	indexes := 0
	if t.index {
		indexes = len(t.indexes)
	}
	hasIndexes := len(has.Indexes) == indexes && has.GetOrdered() == t.ordered
	if ttl != t.ttl || has.FeedRetention.AsDuration() > 0 != t.feed || !hasIndexes {
		return fmt.Errorf("%v has %v", m, has)
	}
	return nil
}

// awaitTypes waits until all members have heard of the types' settings. The manual gives a gateway a second for that.
func (r *clusterRun) awaitTypes(ctx context.Context, types []*bucketType) error {
	return await(ctx, "all members to know the types", func(ctx context.Context) error {
		for _, m := range r.members {
			for _, t := range types {
				if err := t.knownTo(ctx, m); err != nil {
					return err
				}
			}
		}
		return nil
	})
}

// exportSketch has the cluster make the HyperLogLog that imports bring.
func (r *clusterRun) exportSketch(ctx context.Context) error {
	err := r.administer(ctx, "hll", "observe", "sketch", "k", importedElement, "--bucket-type", string(hll))
	if err != nil {
		return err
	}
	return await(ctx, "the export of a sketch", func(ctx context.Context) error {
		out, err := r.ringctl(ctx, r.members[0], "export", "-q", "--bucket", "sketch", "--bucket-type", string(hll))
		if err != nil {
			return err
		}
		var exported jsonItem
		err = json.Unmarshal(out, &exported)
		r.sketch = exported.Sketch
		return err
	})
}

// changeTypes gives the timed types a default TTL, and switches some feeds and indexes. With a TTL
// of 0, it does nothing.
func (r *clusterRun) changeTypes(ctx context.Context, ttl time.Duration) error {
	var changed []*bucketType
	commands := map[*bucketType][]string{}
	for _, t := range r.types {
		args := []string{"bucket-type", "update", t.name, "--no-wait"}
		switch {
		case t.timed && ttl != 0 && t.ttl != ttl:
			t.ttl = ttl
		case ttl == 0 || t.name == string(t.kind) || chance(r.rng, 88):
			continue
		case chance(r.rng, 33):
			t.ordered = !t.ordered
		case t.kind.isData() || chance(r.rng, 50):
			t.feed = !t.feed && !r.noStrict
			for _, b := range r.bucketsOf(t) {
				b.follower = feedFollower{}
			}
		default:
			t.index = !t.index
			if !t.index {
				args = append(args, t.indexFlags("--remove-index")...)
			}
		}
		r.tell(t, "the type becomes "+t.String())
		changed, commands[t] = append(changed, t), args
	}
	if err := eachOrError(changed, func(t *bucketType) error { return r.define(ctx, t, commands[t]) }); err != nil {
		return err
	}
	return r.awaitTypes(ctx, changed)
}

// remove deletes the type of b with all its keys.
func (r *clusterRun) remove(ctx context.Context, b *bucket) error {
	t, q := b.typ, b.request(r.rng, nil)
	q.frontEnd = deleteType.senders.draw(r.rng, q.frontEnd)
	err := await(ctx, "the deletion of "+t.name, func(ctx context.Context) error {
		err := deleteType.senders.of(q.frontEnd)(ctx, q)
		for _, m := range r.members {
			_, refusal := m.Admin().DescribeBucketType(ctx, &ringdv1.DescribeBucketTypeRequest{Name: t.name})
			if status.Code(refusal) != codes.NotFound {
				return errors.Join(fmt.Errorf("%v still has the deleted bucket type", m), err)
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	r.report.count(deleteType.name, q.frontEnd, acknowledged)
	r.tell(t, fmt.Sprint("the type is deleted by ", q.frontEnd))
	return nil
}

// recreate deletes a type with its keys, and creates it again.
func (r *clusterRun) recreate(ctx context.Context, t *bucketType) error {
	buckets := r.bucketsOf(t)
	if err := r.remove(ctx, buckets[0]); err != nil {
		return err
	}
	for _, b := range buckets {
		b.follower = feedFollower{}
		for _, k := range b.keys {
			k.read = nil
			k.apply(deleteType.name, model.Erase(), model.Span{Began: r.now(), Ended: r.now()}, model.Done)
		}
	}
	if err := r.create(ctx, t); err != nil {
		return err
	}
	return r.awaitTypes(ctx, []*bucketType{t})
}

func (r *clusterRun) bucketsOf(t *bucketType) []*bucket {
	return filter(r.buckets, func(b *bucket) bool { return b.typ == t })
}

// tell adds a line to the traces of a type's keys.
func (r *clusterRun) tell(t *bucketType, text string) {
	for _, b := range r.bucketsOf(t) {
		for _, k := range b.keys {
			k.trace = append(k.trace, traceLine{at: r.now(), text: text})
		}
	}
}
