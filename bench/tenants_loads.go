package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"

	"github.com/redis/go-redis/v9"

	"github.com/ringd/ringd/client"
)

const (
	heavyType = "heavy"
	// heavyBatch is the number of keys in a batch or a pipeline.
	heavyBatch = 1000
)

// heavyLoad is what a heavy application does, in several loops at a time.
type heavyLoad struct {
	name, bucketType string
	loops            int
	scans            bool
	// workPerRequest is set if one request against a request_rate is several units of work.
	workPerRequest float64
	// operation gets a number that no other operation has.
	operation func(h *heavyApplication, ctx context.Context, n int64) error
}

var heavyLoads = []heavyLoad{
	{name: "counts", bucketType: heavyType, loops: 150, scans: true, operation: (*heavyApplication).count},
	{name: "ranges", bucketType: heavyType, loops: 24, scans: true, operation: (*heavyApplication).readRange},
	{name: "large-puts", bucketType: heavyType, loops: 48, workPerRequest: 62, operation: heavyPuts(1_000_000)},
	{name: "small-puts", bucketType: heavyType, loops: 2000, operation: heavyPuts(100)},
	{name: "redis", bucketType: "redis", loops: 8, operation: (*heavyApplication).pipeline},
	{name: "import", bucketType: heavyType, loops: 1, operation: (*heavyApplication).importFile},
}

// heavyApplication holds the clients and the data of a heavy load.
type heavyApplication struct {
	tenantsCluster
	bucket *client.Bucket
	redis  *redis.Client
	random []byte
}

func newHeavyApplication(c tenantsCluster) *heavyApplication {
	return &heavyApplication{
		tenantsCluster: c,
		bucket:         c.Client.BucketType(heavyType).Bucket("b"),
		redis:          redis.NewClient(&redis.Options{Addr: c.Members[0].At.Redis}),
		random:         incompressible(1_000_000),
	}
}

func incompressible(bytes int) []byte {
	b := make([]byte, bytes)
	_, _ = rand.Read(b) // never fails
	return b
}

func (h *heavyApplication) file() string { return filepath.Join(h.dir, "lines.jsonl") }

// prepare stores the keys that the load scans, or writes the file that it imports.
func (h *heavyApplication) prepare(ctx context.Context, load heavyLoad) error {
	if load.name == "import" {
		var lines []byte
		for n := range h.keys {
			lines = append(append(lines, jsonRecord(n, 1000).Value...), '\n')
		}
		return os.WriteFile(h.file(), lines, 0o644)
	}
	if !load.scans {
		return nil
	}
	return forEach(ctx, h.keys/heavyBatch, 2, func(ctx context.Context, batch int) (err error) {
		var items []client.PutItem
		for i := range heavyBatch {
			items = append(items, jsonRecord(batch*heavyBatch+i, 1000))
		}
		for _, r := range h.bucket.BatchPut(ctx, items, client.W(client.All)) {
			err = cmp.Or(err, r.Err)
		}
		return err
	})
}

func (h *heavyApplication) count(ctx context.Context, _ int64) error {
	_, err := h.bucket.CountKeys(ctx, "")
	return err
}

func (h *heavyApplication) readRange(ctx context.Context, _ int64) error {
	for _, err := range h.bucket.Range(ctx, client.Range{Values: true, Limit: 5 * heavyBatch}) {
		if err != nil {
			return err
		}
	}
	return nil
}

func heavyPuts(bytes int) func(*heavyApplication, context.Context, int64) error {
	return func(h *heavyApplication, ctx context.Context, n int64) error {
		_, err := h.bucket.Put(ctx, fmt.Sprint(n), h.random[:bytes])
		return err
	}
}

func (h *heavyApplication) pipeline(ctx context.Context, n int64) error {
	pipeline := h.redis.Pipeline()
	for i := range heavyBatch {
		pipeline.Set(ctx, fmt.Sprint(n, "-", i), h.random[:100], 0)
	}
	_, err := pipeline.Exec(ctx)
	return err
}

func (h *heavyApplication) importFile(ctx context.Context, n int64) error {
	return h.Ringctl(ctx, 0, "import", h.file(), "--key", "id", "--from-start", "--quiet",
		"--bucket-type", heavyType, "--bucket", fmt.Sprint("import-", n))
}
