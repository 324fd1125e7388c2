package e2e

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

func TestMain(m *testing.M) {
	if os.Getenv(sinkEnv) != "" {
		if err := sink(); err != nil {
			log.Fatal(err)
		}
		return
	}
	if os.Getenv(slowServiceEnv) != "" {
		withSlowService()
		return
	}
	proctest.Main(m)
}

func within(t testing.TB) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), proctest.Within)
	t.Cleanup(cancel)
	return ctx
}

// patient is the timeout of writes that a busy machine may not finish within the default.
var patient = durationpb.New(proctest.Within)

// createType creates a bucket type, also if an election leaves the outcome of an attempt unknown.
func createType(t *testing.T, admin ringdv1.AdminClient, bucketType *ringdv1.BucketType) {
	t.Helper()
	proctest.MustChange(t, codes.FailedPrecondition, func(ctx context.Context) (any, error) {
		return admin.CreateBucketType(ctx, &ringdv1.CreateBucketTypeRequest{BucketType: bucketType})
	})
	wait.For(t, "the member to know the bucket type", func(ctx context.Context) error {
		_, err := admin.DescribeBucketType(ctx, &ringdv1.DescribeBucketTypeRequest{Name: bucketType.Name})
		return err
	})
}

// updateType changes a bucket type, also across an election, and returns the changed type.
func updateType(t *testing.T, admin ringdv1.AdminClient, change *ringdv1.BucketType) *ringdv1.BucketType {
	t.Helper()
	var updated *ringdv1.UpdateBucketTypeResponse
	wait.For(t, "the bucket type to be changed", func(ctx context.Context) (err error) {
		updated, err = admin.UpdateBucketType(ctx, &ringdv1.UpdateBucketTypeRequest{BucketType: change})
		return err
	})
	return updated.BucketType
}

// writers put keys until they are told to stop, and keep what was acknowledged.
type writers struct {
	bucket  *client.Bucket
	ctx     context.Context
	stop    context.CancelFunc
	running sync.WaitGroup
	count   atomic.Int64 // acknowledged

	mu struct {
		sync.Mutex
		acked  []string
		failed []error
	}
}

// write starts n writers. Those that are patient have no failure: the client
// library retries for a minute.
func write(c *client.Client, bucket string, n int) *writers {
	w := &writers{bucket: c.Bucket(bucket)}
	w.ctx, w.stop = context.WithCancel(context.Background())
	for i := range n {
		w.running.Go(func() { w.run(i) })
	}
	return w
}

func (w *writers) run(n int) {
	for i := 0; ; i++ {
		key := fmt.Sprintf("key-%d-%d", n, i)
		ctx, cancel := context.WithTimeout(w.ctx, time.Minute)
		_, err := w.bucket.Put(ctx, key, []byte("value of "+key))
		cancel()
		if w.ctx.Err() != nil && err != nil {
			return // told to stop
		}
		w.mu.Lock()
		if err != nil {
			w.mu.failed = append(w.mu.failed, fmt.Errorf("%s: %w", key, err))
		} else {
			w.mu.acked = append(w.mu.acked, key)
		}
		w.mu.Unlock()
		if err == nil {
			w.count.Add(1)
		}
	}
}

// awaitWrites waits for n more acknowledged writes.
func (w *writers) awaitWrites(t testing.TB, n int64) {
	t.Helper()
	goal := w.count.Load() + n
	wait.For(t, fmt.Sprintf("%d more acknowledged writes", n), func(context.Context) error {
		if got := w.count.Load(); got < goal {
			return fmt.Errorf("%d of %d", got, goal)
		}
		return nil
	})
}

func (w *writers) end() ([]string, []error) {
	w.stop()
	w.running.Wait()
	return w.mu.acked, w.mu.failed
}

// readAll checks that every key has its one value.
func readAll(t testing.TB, b *client.Bucket, keys []string, opts ...client.GetOption) {
	t.Helper()
	next := make(chan string)
	var running sync.WaitGroup
	var bad atomic.Int64
	for range 32 {
		running.Go(func() {
			for key := range next {
				ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
				o, err := b.Get(ctx, key, opts...)
				cancel()
				value, verr := o.Value()
				if err = errors.Join(err, verr); err != nil || string(value) != "value of "+key {
					if bad.Add(1) <= 10 {
						t.Errorf("%s was acknowledged, and is now %q: %v", key, value, err)
					}
				}
			}
		})
	}
	for _, key := range keys {
		next <- key
	}
	close(next)
	running.Wait()
	if n := bad.Load(); n > 0 {
		t.Fatalf("%d of %d acknowledged keys are lost", n, len(keys))
	}
}

// residentBytes is the memory that a process holds.
func residentBytes(t testing.TB, p *proctest.Process) int {
	t.Helper()
	n, err := memory.Resident(p.Pid())
	if err != nil {
		t.Skipf("no /proc: %v", err)
	}
	return n
}
