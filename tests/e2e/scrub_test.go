package e2e

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/storage/pebblestore"
)

// Each check fails while a member lacks a large value, and has the value restored.
func TestChecksRestoreAMissingValue(t *testing.T) {
	t.Parallel()
	const partitions = 8
	c := proctest.StartPartitioned(t, 3, partitions)
	ctl, m := c.Ctl(), c.Members[2]
	ctl.Must(t, "put", "b", "k", strings.Repeat("v", 5000), "--w", "all")
	for _, check := range []struct{ command, says string }{
		{"scrub start --wait", "found corruption at m2"},
		{"repair verify", "1 copies are corrupt"},
		{"verify", "the owners of 1 keys"},
	} {
		m.Stop()
		store, err := pebblestore.Open(filepath.Join(m.Dir, "store"), pebblestore.DefaultOptions())
		if err != nil {
			t.Fatal(err)
		}
		var loss storage.Batch
		for p := range uint32(partitions) {
			loss.DeleteRange(storage.ValueRange(p, []byte("default"), []byte("b"), []byte("k")))
		}
		_, err = store.Apply(&loss)
		if err := errors.Join(err, store.Close()); err != nil {
			t.Fatal(err)
		}
		m.Start()
		c.WaitServing()
		ctl = c.Ctl() // another test's cluster may get the member's former port
		ctl.Must(t, "status", "--wait", "1m")
		args := strings.Fields(check.command)
		if r := ctl.Run(within(t), args...); r.Code != 1 || !strings.Contains(r.Stderr, check.says) {
			t.Fatalf("ringctl %s ends with %d:\n%s", check.command, r.Code, r.Output())
		}
		wait.For(t, "the value to be restored", func(ctx context.Context) error { return ctl.Run(ctx, args...).Err })
	}
	if out := ctl.Must(t, "scrub", "status").Stdout; strings.Count(out, " ago") != 3 {
		t.Errorf("a member has forgotten its scrub:\n%s", out)
	}
}
