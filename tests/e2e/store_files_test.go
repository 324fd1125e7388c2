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

// One member loses its write-ahead logs after a clean stop, then after a crash, and then its marker.
func TestLostFilesOfTheStore(t *testing.T) {
	t.Parallel()
	const keys, deleted = 60, 20
	c := proctest.StartPartitioned(t, 3, 8)
	m, bucket := c.Members[0], c.Client().Bucket("b")
	store := filepath.Join(m.Dir, "store")
	write := func(from, to int, value string) {
		every(t, from, to, func(ctx context.Context, key string) error {
			_, err := bucket.Put(ctx, key, []byte(value), client.W(client.All), client.Overwrite())
			return err
		})
	}
	remove := func(pattern string) {
		paths, err := filepath.Glob(filepath.Join(store, pattern))
		for _, path := range paths {
			err = errors.Join(err, os.Remove(path))
		}
		if err != nil || len(paths) == 0 {
			t.Fatalf("removing %q: %v", paths, err)
		}
	}
	awaitAllOwners := func() {
		for i := range keys {
			key := fmt.Sprint("k", i)
			wait.For(t, "all owners to answer for "+key, func(ctx context.Context) error {
				o, err := bucket.Get(ctx, key, client.R(client.All), client.Sloppy(false))
				if err != nil && !errors.Is(err, client.ErrNotFound) {
					return err
				}
				isNew := err == nil && len(o.Siblings) == 1 && string(o.Siblings[0].Value) == "new"
				if i < deleted && err == nil || i >= deleted && !isNew {
					t.Fatalf("%s: %+v, %v", key, o, err)
				}
				return nil
			})
		}
	}

	write(0, 2*deleted, "old")
	m.Stop()
	remove("*.log")
	m.Start()
	c.WaitServing()
	if strings.Contains(m.Log(), "store_incomplete") {
		t.Fatal("a clean stop has left writes in the logs")
	}

	write(deleted, keys, "new")
	every(t, 0, deleted, func(ctx context.Context, key string) error {
		_, err := bucket.Delete(ctx, key, client.W(client.All))
		return err
	})
	m.Kill()
	remove("*.log")
	m.Start()
	awaitAllOwners()
	mustSay(t, m.Log(), ".log is missing", "store_incomplete", "corrupt_keys=[all]")
	wait.For(t, "an alarm about the disk", func(ctx context.Context) error {
		if alarms := c.Ctl().Run(ctx, "alarms").Output(); !strings.Contains(alarms, "disk_failing (m0)") {
			return errors.New(alarms)
		}
		return nil
	})

	m.Kill()
	remove("marker.manifest.*")
	mustSay(t, m.StartRefused(), "marker.manifest.* is missing", "move the directory "+store+" aside")
	if err := os.Rename(store, store+".old"); err != nil {
		t.Fatal(err)
	}
	m.Start()
	awaitAllOwners()
}

// Syncs of a removed file succeed, so a running member has to look for its logs.
func TestLogsVanishUnderARunningMember(t *testing.T) {
	t.Parallel()
	const keys = 20
	c := proctest.StartPartitioned(t, 1, 8)
	m := c.Members[0]
	for how, harm := range map[string]func(path string) error{
		"removed":   os.Remove,
		"truncated": func(path string) error { return os.Truncate(path, 0) },
		"rotated": func(path string) error {
			return errors.Join(os.Rename(path, path+".1"), os.WriteFile(path, nil, 0o600))
		},
	} {
		bucket := c.Client().Bucket(how)
		put := func(ctx context.Context, key string) error {
			_, err := bucket.Put(ctx, key, make([]byte, 1<<10))
			return err
		}
		every(t, 0, keys/2, put)
		logs, _ := filepath.Glob(filepath.Join(m.Dir, "store", "*.log"))
		newest := logs[len(logs)-1]
		if err := harm(newest); err != nil {
			t.Fatal(err)
		}
		wait.Until(t, "the member reports a log that was "+how, func() bool { return strings.Contains(m.Log(), newest) })
		every(t, keys/2, keys, put)
		m.Kill()
		m.Start()
		c.WaitServing()
		bucket = c.Client().Bucket(how) // the member has new ports
		for i := range keys {
			wait.For(t, "a key from a log that was "+how, func(ctx context.Context) error {
				_, err := bucket.Get(ctx, fmt.Sprint("k", i))
				return err
			})
		}
	}

	if err := os.Rename(m.Dir, filepath.Join(t.TempDir(), "elsewhere")); err != nil {
		t.Fatal(err)
	}
	wait.Until(t, "the member exits", func() bool { return !m.Running() })
	mustSay(t, m.Log(), "storage: write-ahead log: ")
}
