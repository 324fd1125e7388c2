package e2e

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/storage/pebblestore"
)

// TestSilentLossDoesNotSpread removes all objects from one store, and leaves its seen vectors and
// Merkle trees. Whatever meets the loss first still gets all keys.
func TestSilentLossDoesNotSpread(t *testing.T) {
	t.Parallel()
	const keys, partitions = 60, 8
	place, keyFile := t.TempDir(), filepath.Join(t.TempDir(), "key")
	c := proctest.StartPartitioned(t, 3, partitions)
	set(t, c, map[string]string{"anti_entropy_every": "0", "backup_every": "0"})
	ctl := c.Ctl()
	ctl.Must(t, "backup", "init", place, "--key-file", keyFile)
	bucket := c.Client().Bucket("b")
	for i := range keys {
		if _, err := bucket.Put(within(t), fmt.Sprint(i), []byte("v")); err != nil {
			t.Fatal(err)
		}
	}
	for _, m := range c.Members {
		m.Stop()
		m.Args = append(m.Args, "--backup-to", place, "--backup-key-file", keyFile)
		m.Start()
		c.WaitServing()
	}
	victim := c.Members[0]
	lose := func() {
		wait.For(t, "a repair", func(context.Context) error { return c.Ctl().Run(t.Context(), "repair").Err })
		victim.Stop()
		removeObjects(t, victim, partitions)
		victim.Start()
		c.WaitServing()
	}
	wantAll := func(bucket string) {
		t.Helper()
		listed := proctest.NewCtl(t, "--addr", victim.At.GRPC).Must(t, "keys", bucket).Stdout
		if n := len(strings.Fields(listed)); n != keys {
			t.Fatalf("bucket %s has %d of %d keys", bucket, n, keys)
		}
	}

	lose()
	c.Ctl().Must(t, "backup", "now")
	c.Ctl().Must(t, "restore", place, "--key-file", keyFile, "--bucket", "b", "--into", "restored")
	wantAll("restored")
	wantAll("b")

	lose()
	bucket = c.Client().Bucket("b")
	for i := range keys {
		if _, err := bucket.Get(within(t), fmt.Sprint(i)); err != nil {
			t.Fatalf("key %d: %v", i, err)
		}
	}
	wantAll("b")
}

func removeObjects(t *testing.T, m *proctest.Process, partitions uint32) {
	t.Helper()
	store, err := pebblestore.Open(filepath.Join(m.Dir, "store"), pebblestore.DefaultOptions())
	if err != nil {
		t.Fatal(err)
	}
	b := new(storage.Batch)
	for p := range partitions {
		b.DeleteRange(storage.DataRange(p))
	}
	commit, err := store.Apply(b)
	if err == nil {
		err = commit.Wait()
	}
	if err := errors.Join(err, store.Close()); err != nil {
		t.Fatal(err)
	}
}
