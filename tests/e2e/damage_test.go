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

// TestDamagedTable: a member that finds a bit of its store flipped ends, and gets what it lost from
// the others at its next start. Meanwhile nobody is told anything else than was written.
func TestDamagedTable(t *testing.T) {
	t.Parallel()
	testDamagedFile(t, smallValues, func(store string) string { return filepath.Join(store, "*.sst") })
}

// TestDamagedTableOfLargeValues is TestDamagedTable with a table that refers to a blob file.
func TestDamagedTableOfLargeValues(t *testing.T) {
	t.Parallel()
	testDamagedFile(t, largeValues, func(store string) string {
		blobs, _ := filepath.Glob(filepath.Join(store, "*.blob"))
		tables, _ := filepath.Glob(filepath.Join(store, "*.sst"))
		if len(blobs) == 0 {
			t.Fatal("there is no blob file")
		}
		return tables[len(tables)-1] // it has the last keyspace
	})
}

// TestDamagedBlobFile is TestDamagedTable with large values.
func TestDamagedBlobFile(t *testing.T) {
	t.Parallel()
	testDamagedFile(t, largeValues, func(store string) string { return filepath.Join(store, "*.blob") })
}

// damagedValues describes the values that testDamagedFile stores. Each value repeats its key.
type damagedValues struct {
	keys, repeats int
	// needsScrub is set if gets may never read the corrupt copy: only one owner reads a large value,
	// and the others send digests.
	needsScrub bool
}

var (
	smallValues = damagedValues{keys: 2000, repeats: 100}
	largeValues = damagedValues{keys: 50, repeats: 3000, needsScrub: true}
)

func testDamagedFile(t *testing.T, values damagedValues, pattern func(store string) string) {
	keys, repeats := values.keys, values.repeats
	c := proctest.Start(t, 3)
	bucket := c.Client().Bucket("b")
	key := func(i int) string { return fmt.Sprint("k", i) }
	every(t, 0, keys, func(ctx context.Context, key string) error {
		_, err := bucket.Put(ctx, key, []byte(strings.Repeat(key, repeats)), client.W(client.All))
		return err
	})
	m := c.Members[0]
	m.Stop()
	m.Start() // which makes a table of the log
	m.Stop()
	flipBit(t, pattern(filepath.Join(m.Dir, "store")))
	if err := m.Begin(); err != nil {
		t.Fatal(err)
	}
	read := func(ctx context.Context, i int, options ...client.GetOption) error {
		o, err := bucket.Get(ctx, key(i), options...)
		if errors.Is(err, client.ErrNotFound) || err == nil && string(o.Siblings[0].Value) != strings.Repeat(key(i), repeats) {
			t.Fatalf("%s: %+v, %v", key(i), o, err)
		}
		return err
	}
	all := []client.GetOption{client.R(client.All), client.Sloppy(false)}
	// A busy machine needs several attempts to read all keys, so each attempt goes on where the last one has ended.
	next := 0
	wait.For(t, "the damage to be found", func(ctx context.Context) error {
		for m.Running() {
			if err := read(ctx, next%keys, all...); err != nil {
				return fmt.Errorf("the member runs after %d reads: %w", next, err)
			}
			next++
			if values.needsScrub && next%keys == 0 {
				scrub := c.Ctl().Run(ctx, "scrub", "start")
				t.Log(scrub.Output())
			}
		}
		return nil
	})
	for i := range keys {
		if err := read(within(t), i); err != nil {
			t.Fatalf("without the member: %v", err)
		}
	}
	m.Start()
	for i := range keys {
		wait.For(t, "all owners to have "+key(i), func(ctx context.Context) error { return read(ctx, i, all...) })
	}
	if !m.Running() || !strings.Contains(m.Log(), "part of the store's data is gone") {
		t.Errorf("the member says\n%s", m.Log())
	}
	wait.For(t, "an alarm about the disk", func(ctx context.Context) error {
		alarms := c.Ctl().Run(ctx, "alarms").Output()
		if !strings.Contains(alarms, "disk_failing (m0)") {
			return errors.New(alarms)
		}
		return nil
	})
	wait.Until(t, "the corrupt file is removed", func() bool {
		_, err := os.Stat(filepath.Join(m.Dir, "store", "damaged"))
		return errors.Is(err, os.ErrNotExist)
	})
}

// flipBit damages the largest file that matches a pattern.
func flipBit(t *testing.T, pattern string) {
	t.Helper()
	tables, err := filepath.Glob(pattern)
	if err != nil {
		t.Fatal(err)
	}
	largest, size := "", int64(0)
	for _, name := range tables {
		if info, err := os.Stat(name); err == nil && info.Size() > size {
			largest, size = name, info.Size()
		}
	}
	b, err := os.ReadFile(largest)
	if err != nil {
		t.Fatal(err)
	}
	b[len(b)/4] ^= 1
	if err := os.WriteFile(largest, b, 0o600); err != nil {
		t.Fatal(err)
	}
}
