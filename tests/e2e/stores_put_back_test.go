package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// All members start without their stores, as if a disk were not mounted, and acknowledge writes. The
// runbook's steps for the alarm data_lost have to bring back the writes from before and from meanwhile.
func TestStoresPutBackByTheRunbook(t *testing.T) {
	t.Parallel()
	const before, meanwhile = 40, 20
	c := proctest.StartPartitioned(t, 3, 8)
	bucket := c.Client().Bucket("b")
	rename := func(m *proctest.Process, from, to string) {
		if err := os.Rename(filepath.Join(m.Dir, from), filepath.Join(m.Dir, to)); err != nil {
			t.Fatal(err)
		}
	}
	put := func(ctx context.Context, key string) error {
		_, err := bucket.Put(ctx, key, []byte(key), client.W(client.All), client.Sloppy(false))
		return err
	}
	ringctl := func(args ...string) {
		wait.For(t, "ringctl "+strings.Join(args, " "), func(context.Context) error {
			return c.Ctl().Run(within(t), args...).Err
		})
	}
	every(t, 0, before, put)

	for _, m := range c.Members {
		m.Stop()
		rename(m, "store", "unmounted")
	}
	c.Members[0].Start()
	for _, m := range c.Members[1:] {
		m.Start("--join", c.Members[0].At.GRPC) // all have new ports
	}
	c.WaitServing()
	bucket = c.Client().Bucket("b")
	for i := before; i < before+meanwhile; i++ {
		wait.For(t, "a write to the empty stores", func(ctx context.Context) error { return put(ctx, fmt.Sprint("k", i)) })
	}

	for _, m := range c.Members {
		ringctl("repair")
		m.Stop()
		rename(m, "store", "aside")
		rename(m, "unmounted", "store")
		m.Start()
		c.WaitServing()
	}
	ringctl("repair", "incomplete", "--i-accept-data-loss")

	bucket = c.Client().Bucket("b")
	for i := range before + meanwhile {
		key := fmt.Sprint("k", i)
		wait.For(t, "an answer for "+key, func(ctx context.Context) error {
			o, err := bucket.Get(ctx, key)
			if errors.Is(err, client.ErrNotFound) || err == nil && string(o.Siblings[0].Value) != key {
				t.Fatalf("%s: %+v, %v", key, o, err)
			}
			return err
		})
	}
}
