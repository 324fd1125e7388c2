package onewriter

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"

	"github.com/ringd/ringd/jepsen/onewriter/model"
)

const (
	// keysPerBucket is small, so that listings are cheap. An import brings only the first keysImported.
	keysPerBucket, keysImported = 6, 4
	// redisDatabases is how many buckets the type redis has. In the second half of them, all keys
	// count as having one tag.
	redisDatabases = 32
)

// bucket is a bucket and the models of its keys. Either one goroutine works on the whole bucket, or one on each key.
type bucket struct {
	*clusterRun
	typ  *bucketType
	name string
	keys []*key
	rng  *rand.Rand
	// saved is set if the last backup has the bucket.
	saved bool
	// miscounted is set if a count of the bucket has failed, so that no further one is judged.
	miscounted bool
	follower   feedFollower
	// hadGroup is set if a group has read the bucket.
	hadGroup bool
	// open is the transaction that waits for its retry, if there is one.
	open *unresolvedWrite
}

// key is a key under test, with its model and its trace: the log that is printed if the key fails a
// check.
type key struct {
	model.Key
	bucket *bucket
	name   string
	index  int
	rng    *rand.Rand
	// frontEnd is the front end through which most of the key's requests go in this episode.
	frontEnd frontEnd
	trace    []traceLine
	// lastWrite names the last operation, for telling failures apart.
	lastWrite string
	// read is the last read whose context a write may carry.
	read *readContext
	// lease is the last lease of a lock.
	lease lease
	// lastID is the number in the id of the last entry that was generated for a stream.
	lastID int
	// expires is set if the key has had a value with a short TTL.
	expires bool
	// isUndrawn is set if name is only the prefix of an insert.
	isUndrawn bool
	// atMostOnce is set if the key's write in doubt was sent at most once.
	atMostOnce bool
	// open is the write that waits for its retry, if there is one.
	open *unresolvedWrite
}

// readContext is the context of a read, as the member has sent it and as the model knows it.
type readContext struct {
	token []byte
	model model.Context
	empty bool
}

// bucketFor returns the bucket of a type for the next episode. Most are new, and the others go on with their history.
func (r *clusterRun) bucketFor(t *bucketType, taken []*bucket) *bucket {
	old := r.bucketsOf(t)
	free := filter(old, func(b *bucket) bool { return !slices.Contains(taken, b) })
	isOutOfDatabases := t.kind == redis && len(old) == redisDatabases
	if len(free) > 0 && (chance(r.rng, 20) || isOutOfDatabases) {
		return pick(r.rng, free...)
	}
	b := r.newBucket(t, len(old), fork(r.rng))
	r.buckets = append(r.buckets, b)
	return b
}

// newBucket returns the nth bucket of a type.
func (r *clusterRun) newBucket(t *bucketType, n int, rng *rand.Rand) *bucket {
	b := &bucket{clusterRun: r, typ: t, name: strconv.Itoa(n), rng: rng}
	if t.kind == redis {
		b.name = strconv.Itoa(n * 9 % redisDatabases) // each once, and soon from both halves
	}
	// The keys are in two collections. Redis' keys of a collection share a tag in every other database.
	pattern := "c%d/k%d"
	if t.kind == redis && n%2 == 0 {
		pattern = "c%[1]d/{t%[1]d}k%[2]d"
	}
	count := keysPerBucket
	if t.kind == redis {
		count = len(redisValueTypes)
	}
	for i := range count {
		b.keys = append(b.keys, &key{bucket: b, name: fmt.Sprintf(pattern, i%2, i), index: i, rng: fork(rng)})
	}
	return b
}

// apply records an answered operation in the model.
func (k *key) apply(operation string, e model.Effect, at model.Span, answer string) {
	if err := k.Apply(e, at, answer); err != nil {
		k.fail("the answer", fmt.Sprintf("%s %v", operation, err))
	}
}

// mayShow reports whether a read in that span may find the key with a value, or without one.
func (k *key) mayShow(at model.Span, value bool) bool {
	return k.Retired() || slices.ContainsFunc(k.Views(at), func(v model.View) bool { return len(v) > 0 == value })
}
