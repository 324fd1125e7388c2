package sites

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
)

// bucketContents has the values of each key that has any, sorted.
type bucketContents map[string][]string

// read lists the bucket, from all owners.
func (s *site) read(ctx context.Context) (bucketContents, error) {
	found := make(bucketContents)
	for item, err := range s.bucket().Range(ctx, client.Range{Values: true}, client.R(client.All)) {
		if err != nil {
			return nil, fmt.Errorf("reading %s: %w", s.Name, err)
		}
		for _, sibling := range item.Siblings {
			if !sibling.Deleted {
				found[item.Key] = append(found[item.Key], string(sibling.Value))
			}
		}
		slices.Sort(found[item.Key])
	}
	return found, nil
}

// checkEqual returns an error that counts the differing keys, and shows one.
func (c bucketContents) checkEqual(other bucketContents) error {
	var differing []string
	for key, values := range c {
		if !slices.Equal(values, other[key]) {
			differing = append(differing, key)
		}
	}
	for key := range other {
		if c[key] == nil {
			differing = append(differing, key)
		}
	}
	if len(differing) == 0 {
		return nil
	}
	first := slices.Min(differing)
	return fmt.Errorf("%d keys differ; %s has %q instead of %q", len(differing), first, c[first], other[first])
}

// checkHold returns an error unless each of the sites has just the wanted contents.
func checkHold(ctx context.Context, wanted bucketContents, sites ...*site) error {
	for _, s := range sites {
		found, err := s.read(ctx)
		if err != nil {
			return err
		}
		if err := found.checkEqual(wanted); err != nil {
			return fmt.Errorf("at %s, %w", s.Name, err)
		}
	}
	return nil
}

// awaitForgotten waits until no owner has a value or a tombstone of the keys.
func (s *site) awaitForgotten(ctx context.Context, keys []string) error {
	return await(ctx, s.Name+" to remove its tombstones", waitWithin, func(ctx context.Context) error {
		for ; len(keys) > 0; keys = keys[1:] {
			found, err := s.Client.Admin().Inspect(ctx, &ringdv1.InspectRequest{Key: keyOf(keys[0])})
			if err != nil {
				return err
			}
			for _, held := range found.Copies {
				if held.Error != "" || len(held.Siblings) > 0 {
					return fmt.Errorf("%s of %s: %v%s", keys[0], held.Member.GetName(), held.Siblings, held.Error)
				}
			}
		}
		return nil
	})
}

func keyOf(name string) *ringdv1.Key {
	return &ringdv1.Key{BucketType: sharedType, Bucket: []byte(bucketName), Key: []byte(name)}
}

// numbered returns n keys that begin with prefix.
func numbered(prefix string, n int) []string {
	keys := make([]string, n)
	for i := range keys {
		keys[i] = fmt.Sprintf("%s%07d", prefix, i)
	}
	return keys
}

// newValue returns 100 bytes of JSON. Half of them are random digits, so values compress as records do.
func newValue() []byte {
	return fmt.Appendf(nil, `{"id":"%016x%016x","customer":"%016x","state":"paid","amount":%05d}`,
		rand.Uint64(), rand.Uint64(), rand.Uint64(), 10_000+rand.IntN(90_000))
}

// load writes new keys in bulk, and returns what it has written.
func (s *site) load(ctx context.Context, keys []string) (bucketContents, error) {
	written, bucket := make(bucketContents, len(keys)), s.bucket()
	byPartition := make(map[int][]client.PutItem)
	for _, key := range keys {
		value, p := newValue(), bucket.Partition(key)
		written[key], byPartition[p] = []string{string(value)}, append(byPartition[p],
			client.PutItem{Key: key, Value: value})
	}
	var batches [][]client.PutItem
	for _, items := range byPartition {
		batches = slices.AppendSeq(batches, slices.Chunk(items, 500))
	}
	return written, inParallel(ctx, 4, len(batches), func(i int) error {
		for _, result := range bucket.BatchPut(ctx, batches[i]) {
			if result.Err != nil {
				return result.Err
			}
		}
		return nil
	})
}
