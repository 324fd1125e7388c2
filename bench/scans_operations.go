package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/load"
)

const (
	// groupSize is how many records have the same term in the index "group".
	groupSize = 100
	// loadBatch is how many records one call of the load writes.
	loadBatch = 1000
)

// jsonRecord returns the record with the number n, whose value has about the given size.
func jsonRecord(n, size int) client.PutItem {
	key := load.Key(n)
	random := base64.StdEncoding.EncodeToString(load.Value(key, size))[:size-40]
	return client.PutItem{Key: key, Value: fmt.Appendf(nil, `{"id":%d,"group":%d,"text":%q}`, n, n/groupSize, random)}
}

func (c *scansCluster) bucket(bucketType string) *client.Bucket {
	return c.ringd.Client.BucketType(bucketType).Bucket("scans")
}

// random returns the source of the next operation's choices.
func (c *scansCluster) random() *rand.Rand { return rand.New(rand.NewPCG(c.operations.Add(1), 0)) }

// putRecords writes the records with the given numbers in one batch.
func putRecords(ctx context.Context, b *client.Bucket, numbers []int, size int) (err error) {
	var items []client.PutItem
	for _, n := range numbers {
		items = append(items, jsonRecord(n, size))
	}
	for _, r := range b.BatchPut(ctx, items, client.W(client.All)) {
		err = cmp.Or(err, r.Err)
	}
	return err
}

// load writes the records in the order of the store, unless it has done so already.
func (c *scansCluster) load(ctx context.Context) error {
	if c.isLoaded {
		return nil
	}
	c.isLoaded = true
	b := c.bucket(recordsType)
	byPartition := make([][]int, c.config.Partitions)
	for n := range c.records {
		p := b.Partition(load.Key(n))
		byPartition[p] = append(byPartition[p], n)
	}
	batches := slices.Collect(slices.Chunk(slices.Concat(byPartition...), loadBatch))
	err := fillEach(ctx, len(batches), orderedCalls, func(ctx context.Context, i int) error {
		return putRecords(ctx, b, batches[i], loadedValueBytes)
	})
	if err != nil {
		return err
	}
	return settleFully(ctx, c.ringd.Pids())
}

// inserts returns the operation that writes the given number of random keys, with values of 100 bytes.
func inserts(bucketType string, keys int) func(*scansCluster, context.Context) error {
	const size = 100
	return func(c *scansCluster, ctx context.Context) error {
		random := c.random()
		numbers := make([]int, keys)
		for i := range numbers {
			numbers[i] = random.IntN(load.KeysMax)
		}
		if keys > 1 {
			return putRecords(ctx, c.bucket(bucketType), numbers, size)
		}
		record := jsonRecord(numbers[0], size)
		_, err := c.bucket(bucketType).Put(ctx, record.Key, record.Value)
		return err
	}
}

// scan reads 1 to 100 records, from a random key on.
func (c *scansCluster) scan(ctx context.Context) error {
	random := c.random()
	limit := 1 + random.IntN(100)
	first := random.IntN(c.records - limit)
	var items []client.RangeItem
	for item, err := range c.bucket(recordsType).Range(ctx, client.Range{Start: load.Key(first), Limit: limit, Values: true}) {
		if err != nil {
			return err
		}
		items = append(items, item)
	}
	return checkRecords(items, first, limit)
}

// queries returns the operation that reads the records with a random term of an index, in which
// each term has the given number of matches.
func queries(index string, matches int) func(*scansCluster, context.Context) error {
	return func(c *scansCluster, ctx context.Context) error {
		term := c.random().IntN(c.records / matches)
		q := client.Query{Index: index, Terms: client.Equal(strconv.Itoa(term)), Values: true}
		var items []client.RangeItem
		for match, err := range c.bucket(recordsType).Query(ctx, q) {
			if err != nil {
				return err
			}
			items = append(items, match.RangeItem)
		}
		return checkRecords(items, term*matches, matches)
	}
}

// checkRecords returns an error unless items are count successive records, beginning with the number first.
func checkRecords(items []client.RangeItem, first, count int) error {
	if len(items) != count {
		return fmt.Errorf("%w: %d records from number %d on, instead of %d", errWrong, len(items), first, count)
	}
	for i, item := range items {
		id := fmt.Appendf(nil, `{"id":%d,`, first+i)
		if item.Key != load.Key(first+i) || !bytes.HasPrefix(item.Object.Siblings[0].Value, id) {
			return fmt.Errorf("%w: key %q or its value is not that of record %d", errWrong, item.Key, first+i)
		}
	}
	return nil
}
