package e2e

import (
	"context"
	"fmt"
	"slices"
	"syscall"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
)

const (
	// readAfter is the default of the cluster's setting.
	readAfter = 250 * time.Millisecond
	// usualMax limits nine answers in ten while a member is stopped.
	usualMax = readAfter + 100*time.Millisecond
	// slowestMax limits all answers. On a busy machine a few take long, but a request that waits for the
	// stopped member takes its whole timeout.
	slowestMax = replica.DefaultTimeout * 9 / 10
)

// TestPausedMember: while one of three members is stopped, reads and writes with r=w=2 through the others don't
// wait for it.
func TestPausedMember(t *testing.T) {
	t.Parallel()
	cluster := proctest.Start(t, 3)
	c := cluster.Client()
	var keys []string
	for i := range 200 {
		key := fmt.Sprintf("key-%d", i)
		keys = append(keys, key)
		if _, err := c.Bucket("b").Put(within(t), key, []byte("value of "+key), client.W(client.All)); err != nil {
			t.Fatal(err)
		}
	}
	took := besideStopped(t, cluster, keys)
	slices.Sort(took)
	usual, slowest := took[len(took)*9/10], took[len(took)-1]
	if usual > usualMax || slowest > slowestMax {
		t.Errorf("nine answers in ten took up to %v, and the slowest %v: want at most %v and %v", usual, slowest, usualMax, slowestMax)
	}
}

// besideStopped stops a member, reads and writes all keys through both others, and returns how long each answer
// took.
func besideStopped(t *testing.T, cluster *proctest.Cluster, keys []string) (took []time.Duration) {
	t.Helper()
	cluster.Members[2].Signal(syscall.SIGSTOP)
	defer cluster.Members[2].Signal(syscall.SIGCONT)
	for _, m := range cluster.Members[:2] {
		kv := proctest.KV(t, m)
		// This makes the connection, which is not to be measured.
		if _, err := kv.Get(within(t), &ringdv1.GetRequest{Key: key("none")}); err != nil {
			t.Fatal(err)
		}
		for _, k := range keys {
			took = append(took, timed(t, func(ctx context.Context) error {
				r, err := kv.Get(ctx, &ringdv1.GetRequest{Key: key(k)})
				if err == nil && (len(r.Siblings) != 1 || string(r.Siblings[0].Value) != "value of "+k) {
					return fmt.Errorf("%v", r)
				}
				return err
			}), timed(t, func(ctx context.Context) error {
				_, err := kv.Put(ctx, &ringdv1.PutRequest{Key: key(k + m.Name), Value: []byte("v")})
				return err
			}))
		}
	}
	return took
}

func key(k string) *ringdv1.Key { return &ringdv1.Key{Bucket: []byte("b"), Key: []byte(k)} }

func timed(t *testing.T, do func(context.Context) error) time.Duration {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), proctest.Within)
	defer cancel()
	began := time.Now()
	if err := do(ctx); err != nil {
		t.Fatal(err)
	}
	return time.Since(began)
}

// TestPeerThatStopsReading: a stopped member reads nothing from its streams while large values are written. The
// others go on, don't hold more memory than their limits allow, and send to it again once it runs.
func TestPeerThatStopsReading(t *testing.T) {
	t.Parallel()
	cluster := proctest.Start(t, 3)
	cluster.Members[2].Signal(syscall.SIGSTOP)
	kv := proctest.KV(t, cluster.Members[0])
	value := make([]byte, 256<<10)
	const writes = 400 // 100 MB: far above windows and socket buffers
	for i := range writes {
		if _, err := kv.Put(within(t), &ringdv1.PutRequest{Key: key(fmt.Sprint(i)), Value: value, Options: &ringdv1.WriteOptions{Timeout: patient}}); err != nil {
			t.Fatalf("write %d: %v", i, err)
		}
	}
	if rss := residentBytes(t, cluster.Members[0]); rss > 1<<30 {
		t.Errorf("the writing member holds %d MB", rss>>20)
	}
	cluster.Members[2].Signal(syscall.SIGCONT)
	all := &ringdv1.Count{Count: &ringdv1.Count_Symbol_{Symbol: ringdv1.Count_ALL}}
	wait.For(t, "the member to be written to again", func(ctx context.Context) error {
		_, err := kv.Put(ctx, &ringdv1.PutRequest{Key: key("again"), Value: value, Options: &ringdv1.WriteOptions{W: all}})
		return err
	})
}
