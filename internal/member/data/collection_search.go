package data

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"math/big"
	"slices"
	"strings"

	"github.com/ringd/ringd/internal/base/sortkey"
	"github.com/ringd/ringd/internal/monitor/reading"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/storage/pebblestore"
)

const (
	// largeCollectionsMax is how many of the largest collections a search reports. Measuring each
	// one costs a scan of its records.
	largeCollectionsMax = 10
	// A collection is reported once its size exceeds the alarm's size limit divided by
	// listedDivisor. So an operator can see a collection grow before it raises the alarm.
	listedDivisor = 4
)

// collectionSearch is one search for the largest collections (groups of keys with a common prefix)
// in a store. It bisects the key space, and skips each range that takes too little space on disk to
// hold a large collection. internal/monitor/DESIGN.md has the reasons.
type collectionSearch struct {
	store      *pebblestore.Store
	limitBytes int64
	// largest has the largest collections found so far, in descending order of size.
	largest []reading.Collection
}

// run returns the largest collections. It skips bucket types without a key separator, because they have no collections.
func (s *collectionSearch) run(
	ctx context.Context, types map[string]replica.BucketType, partitions int,
) ([]reading.Collection, error) {
	for name, t := range types {
		if t.Separator == "" {
			continue
		}
		for p := range uint32(partitions) {
			if err := s.search(ctx, &t, between(storage.TypeRange(p, []byte(name)))); err != nil {
				return nil, fmt.Errorf("measuring collections of bucket type %s, partition %d: %w", name, p, err)
			}
		}
	}
	return s.largest, nil
}

// floorBytes returns the size that a collection has to exceed to enter s.largest.
func (s *collectionSearch) floorBytes() int64 {
	if len(s.largest) == largeCollectionsMax {
		return s.largest[largeCollectionsMax-1].Bytes
	}
	return s.limitBytes / listedDivisor
}

// search measures the collection in the middle of r, and then searches the ranges on both sides of
// it. Each collection must lie wholly inside r or wholly outside.
func (s *collectionSearch) search(ctx context.Context, t *replica.BucketType, r storage.Range) error {
	onDisk, err := s.diskBytes(r)
	if err := cmp.Or(err, ctx.Err()); err != nil || onDisk <= s.floorBytes() {
		return err
	}
	middle, err := s.middleKey(r)
	if err != nil || middle == nil {
		return err
	}
	k, err := storage.ParseDataKey(middle)
	if err != nil {
		return err
	}
	prefix, records := collectionAround(t, k)
	size, err := s.measure(ctx, records)
	if err != nil {
		return err
	}
	s.offer(reading.Collection{
		Type:      t.Name,
		Bucket:    string(k.Bucket),
		Prefix:    prefix,
		Partition: ring.PartitionID(k.Partition),
		Bytes:     size,
	})
	if err := s.search(ctx, t, between(r.Lower, records.Lower)); err != nil {
		return err
	}
	return s.search(ctx, t, between(records.Upper, r.Upper))
}

// offer adds c to s.largest if it is among the largest collections found so far.
func (s *collectionSearch) offer(c reading.Collection) {
	if c.Bytes > s.floorBytes() {
		s.largest = append(s.largest, c)
		slices.SortFunc(s.largest, func(a, b reading.Collection) int { return cmp.Compare(b.Bytes, a.Bytes) })
		s.largest = s.largest[:min(len(s.largest), largeCollectionsMax)]
	}
}

// measure returns the approximate size of a collection on disk. The store's estimate can be far too
// high, because it includes deleted data. So measure also scans the live records. If they add up to
// less than both the estimate and s.limitBytes, it returns their size. Otherwise it returns the
// estimate.
func (s *collectionSearch) measure(ctx context.Context, records storage.Range) (int64, error) {
	onDisk, err := s.diskBytes(records)
	if err != nil || onDisk <= s.floorBytes() {
		return onDisk, err
	}
	live, enough := int64(0), min(onDisk, s.limitBytes)
	for _, r := range []storage.Range{valuesApart(records), records} {
		err := s.store.Scan(r.Lower, r.Upper, func(key, value []byte) bool {
			live += int64(len(key) + len(value))
			return live < enough && ctx.Err() == nil
		})
		if err := cmp.Or(err, ctx.Err()); err != nil || live >= enough {
			return onDisk, err
		}
	}
	return live, nil
}

// diskBytes estimates the disk space of a range of records, including large values that are stored separately.
func (s *collectionSearch) diskBytes(records storage.Range) (sum int64, _ error) {
	for _, r := range []storage.Range{valuesApart(records), records} {
		n, err := s.store.EstimateBytes(r.Lower, r.Upper)
		if err != nil {
			return 0, err
		}
		sum += n
	}
	return sum, nil
}

// middleKey returns a key about halfway between the first and the last key of r, or nil if r is empty.
func (s *collectionSearch) middleKey(r storage.Range) ([]byte, error) {
	var first, last []byte
	into := func(to *[]byte) func(key, _ []byte) bool {
		return func(key, _ []byte) bool {
			*to = bytes.Clone(key)
			return false
		}
	}
	err := cmp.Or(s.store.Scan(r.Lower, r.Upper, into(&first)), s.store.ScanReverse(r.Lower, r.Upper, into(&last)))
	if err != nil || first == nil || last == nil {
		return nil, err
	}
	middle := last
	err = s.store.Scan(halfway(first, last), r.Upper, into(&middle))
	return middle, err
}

// halfway returns the key in the middle between a and b. It reads each key as a fraction whose
// digits are the key's bytes.
func halfway(a, b []byte) []byte {
	digits, sum := max(len(a), len(b)), new(big.Int)
	for _, key := range [][]byte{a, b} {
		n := new(big.Int).SetBytes(key)
		sum.Add(sum, n.Lsh(n, uint(8*(digits-len(key)))))
	}
	return sum.Rsh(sum, 1).FillBytes(make([]byte, digits))
}

// CollectionPrefix returns the beginning of a key, up to and including its first separator. It
// returns "" if the key has no separator.
func CollectionPrefix(key, separator string) string {
	if i := strings.Index(key, separator); i >= 0 {
		return key[:i+len(separator)]
	}
	return ""
}

// collectionAround returns the collection to which the record k belongs: its prefix, and the range
// of its records. An object whose key has no separator counts as a collection of its own.
func collectionAround(t *replica.BucketType, k storage.DataKey) (prefix string, records storage.Range) {
	beginningWith := func(stored []byte) storage.Range {
		return between(storage.ObjectsRange(k.Partition, k.BucketType, k.Bucket, stored))
	}
	object := t.Object(replica.Key{Key: string(k.Key)})
	// isPart is true if k is one of the records in which a CRDT is stored. Such a record's key begins
	// with the CRDT's encoded key.
	isPart := t.Data.Kind != crdt.None && object != string(k.Key)
	switch prefix = CollectionPrefix(object, t.Separator); {
	case prefix != "" && isPart:
		return prefix, beginningWith(sortkey.AppendPrefix(nil, []byte(prefix)))
	case prefix != "":
		return prefix, beginningWith([]byte(prefix))
	case isPart:
		return object, beginningWith(sortkey.Append(nil, []byte(object)))
	}
	return object, between(storage.KeysRange(k.Partition, k.BucketType, k.Bucket, k.Key, storage.Successor(k.Key)))
}

// valuesApart returns the key range that holds the large, separately stored values of the given
// records. A value's key starts like its record's key, except for the first byte, which selects the
// keyspace.
func valuesApart(records storage.Range) storage.Range {
	anyValue, _ := storage.ValueRange(0, nil, nil, nil)
	return between(slices.Concat(anyValue[:1], records.Lower[1:]), slices.Concat(anyValue[:1], records.Upper[1:]))
}

func between(lower, upper []byte) storage.Range { return storage.Range{Lower: lower, Upper: upper} }
