package restoring

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/feature/bulk/records"
	"github.com/ringd/ringd/internal/format/redisdb"
	"github.com/ringd/ringd/internal/format/redisrecord"
	"github.com/ringd/ringd/internal/testing/fakecluster"
)

// sectioned is a backup of one bucket type whose partitions are stored apart.
type sectioned struct {
	chain  backupfile.Chain
	files  [8]bytes.Buffer
	opened atomic.Int64
}

func newSectioned(t *testing.T, of *ringdv1.BucketType, all []*ringdv1.Record) *sectioned {
	s := new(sectioned)
	placement := records.Placement{BucketType: of.Name, Separator: of.Separator, Seed: 5, Partitions: uint32(len(s.files))}
	for _, r := range all {
		r.Partition = placement.Partition(string(r.Key.Bucket), string(r.Key.Key))
	}
	slices.SortFunc(all, records.Compare)
	var layer backupfile.Layer
	for p := range placement.Partitions {
		w, err := backupfile.NewWriter(&s.files[p], backupfile.Header{})
		check(t, err)
		for _, r := range all {
			if r.Partition == p {
				check(t, w.Add(r))
			}
		}
		check(t, w.End(time.Time{}))
		open := func() io.Reader {
			s.opened.Add(1)
			return bytes.NewReader(s.files[p].Bytes())
		}
		layer.Sections = append(layer.Sections, backupfile.StoredSection{Section: records.Section{BucketType: of.Name, Partition: p}, Open: open})
	}
	header := backupfile.Header{Number: 1, Cluster: fakecluster.ClusterID, Seed: placement.Seed, Partitions: placement.Partitions, BucketTypes: backupfile.BucketTypes{of}}
	s.chain = backupfile.Chain{{Header: header, Layers: []backupfile.Layer{layer}}}
	return s
}

func TestParallelReadersKeepOneOrderAndWholeObjects(t *testing.T) {
	const sets, elements = 12, batchRecords + 50
	var all []*ringdv1.Record
	for i := range sets {
		all = append(all, numbered(fmt.Sprintf("t/b/%02d/", i), elements)...)
	}
	s := newSectioned(t, &ringdv1.BucketType{Name: "t", N: 3}, all)
	restore := func(script func(any) (any, error)) ([]string, error) {
		c := newTarget(t)
		c.mu.Lock()
		c.script = script
		c.mu.Unlock()
		_, err := Run(t.Context(), s.chain, c.Config)
		return strings.Fields(c.sentRecords()), err
	}
	first, err := restore(nil)
	check(t, err)
	if again, _ := restore(nil); len(first) != len(all) || !slices.Equal(first, again) {
		t.Errorf("%d and %d of %d records were sent, or in different orders", len(first), len(again), len(all))
	}
	if _, err := restore(failAt(first[0])); err == nil {
		t.Error("the restore has succeeded in a cluster that fails")
	}
	const keyBytes = len("t/b/00")
	if keys := slices.CompactFunc(first, func(a, b string) bool { return a[:keyBytes] == b[:keyBytes] }); len(keys) != sets {
		t.Errorf("the entries of an object were not together: %q", keys)
	}

	check(t, Verify(s.chain, Selection{}))
	s.files[7].Bytes()[s.files[7].Len()/2]++
	_, err = restore(nil)
	if verified := Verify(s.chain, Selection{}); !errors.Is(err, backupfile.ErrCorrupt) || !errors.Is(verified, backupfile.ErrCorrupt) {
		t.Errorf("with a wrong byte: %v, and %v", err, verified)
	}
}

func TestOneKeyCostsOnePartition(t *testing.T) {
	var parts []*ringdv1.Record
	for _, db := range []int{0, redisdb.FirstWithOneTag} {
		for _, name := range []string{"k1", "k2", "{a}1", "{a}2", "{ab}1"} {
			r := recordOf(fmt.Sprintf("redis/%d/%s", db, redisdb.AppendKeyset(nil, redisdb.Tag(db, name))))
			r.Entry = redisrecord.KeyEntry(0, name)
			parts = append(parts, r)
		}
	}
	redis := newSectioned(t, &ringdv1.BucketType{Name: redisrecord.Type, Strict: true}, parts)
	plain := newSectioned(t, &ringdv1.BucketType{Name: "t", Separator: ":"}, recordsOf("t/b/a t/b/a:1 t/b/a:2 t/b/ab:1 t/b/ac"))
	for _, row := range []struct {
		*sectioned
		bucket, key, prefix string
		records, partitions int64
	}{
		{plain, "b", "a:1", "", 1, 1},
		{plain, "b", "ac", "", 1, 1},
		{plain, "b", "", "a:", 2, 1},
		{plain, "b", "", "a", 5, 8},
		{plain, "b", "", "", 5, 8},
		{redis, "0", "k1", "", 1, 1},
		{redis, "0", "", "{a}", 2, 1},
		{redis, "0", "", "{a", 3, 8},
		{redis, "0", "", "", 5, 8},
		{redis, "16", "", "k", 2, 1},
	} {
		of := row.chain[0].BucketTypes[0]
		choice := Selection{BucketType: of.Name, Buckets: []string{row.bucket}, Key: row.key, Prefix: row.prefix}
		check(t, Verify(row.chain, choice))
		verified := row.opened.Swap(0)
		p := pipeline{chain: row.chain, choice: choice, types: map[string]*ringdv1.BucketType{of.Name: of}}
		var found int64
		for _, err := range p.all {
			check(t, err)
			found++
		}
		if read := row.opened.Swap(0); found != row.records || read != row.partitions || verified != read {
			t.Errorf("%+v: %d records from %d partitions, and %d were verified", choice, found, read, verified)
		}
	}
}
