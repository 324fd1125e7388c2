package restoring

import (
	"bytes"
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
)

// scattered returns a backup whose keys are spread over its partitions.
func scattered(keys int) backup {
	texts := make([]string, 5)
	for i := range keys {
		texts[i%len(texts)] += fmt.Sprintf("t/b/%04d ", i)
	}
	return backup{records: inPartitions(texts...)}
}

func TestValuesArriveInTheOrderOfTheStore(t *testing.T) {
	c := newTarget(t)
	c.SortBytes = DefaultSortBytes
	b := scattered(1000)
	b.records = append(b.records, recordsOf("u/b/set/x u/b/set/y")...)
	_, err := c.restore(b, nil)
	check(t, err)
	got := recordsOf(c.sentRecords())
	bucket := c.Cluster.Client.BucketType("t").Bucket("b")
	isSorted := slices.IsSortedFunc(got[:1000], func(a, b *ringdv1.Record) int {
		k, l := a.Key.Key, b.Key.Key
		return cmp.Or(bucket.Partition(string(k))-bucket.Partition(string(l)), bytes.Compare(k, l))
	})
	if !isSorted || len(got) != len(b.records) || textOf(got[1000]) != "u/b/set/x" {
		t.Errorf("got %q", c.sent())
	}
}

func TestASortedRestoreResumesOnlyInItsOrder(t *testing.T) {
	const keys, sortBytes = 2000, 20_000
	b := scattered(keys)
	for name, row := range map[string]struct {
		sortBytes int64
		ring      any
		resumes   bool
	}{
		"the same":     {sortBytes, nil, true},
		"more space":   {10 * sortBytes, nil, true},
		"less space":   {sortBytes / 3, nil, false},
		"another seed": {sortBytes, &ringdv1.RingResponse{Partitions: 8, Seed: 99}, false},
	} {
		c := newTarget(t)
		c.Journal = filepath.Join(t.TempDir(), "journal")
		c.SortBytes = sortBytes
		first, err := c.restore(b, failAt("t/b/1003"))
		if err == nil {
			t.Fatal("the restore has succeeded")
		}
		written := strings.Fields(c.sentRecords())[:first.Written]

		c.Resume = true
		c.SortBytes = row.sortBytes
		second, err := c.restore(b, func(request any) (any, error) {
			if r, ok := request.(*ringdv1.RingRequest); ok && r.Partition != nil {
				return row.ring, nil
			}
			return nil, nil
		})
		written = append(written, strings.Fields(c.sentRecords())...)
		slices.Sort(written)
		if n := len(slices.Compact(written)); n != keys || err != nil || (second.Resumed > 0) != row.resumes {
			t.Errorf("%s: %d keys were written; %+v, %v", name, n, second, err)
		}
	}
}

func TestALargeOverwriteNeedsATemporaryFileBeforeItWrites(t *testing.T) {
	t.Setenv("TMPDIR", filepath.Join(t.TempDir(), "missing"))
	last := &backupfile.Backup{Totals: backupfile.Totals{Records: 1_000_000}}
	last.BucketTypes = backupfile.BucketTypes{{Name: "t"}}
	_, err := Run(t.Context(), backupfile.Chain{{}, last}, Config{Selection: Selection{Overwrite: true}})
	if !strings.Contains(fmt.Sprint(err), "TMPDIR") {
		t.Errorf("got %v", err)
	}
}
