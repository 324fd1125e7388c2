package vault

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/feature/bulk/records"
	"github.com/ringd/ringd/internal/testing/fakecluster"
)

// scratchCluster has the bucket types "default" and "scratch". The keys of "scratch" tell how often it was deleted.
type scratchCluster struct {
	*owners
	sync.Mutex
	deletions uint64
	isGone    bool
	// midway is called once, before partition 2 of "scratch" is read.
	midway func()
}

func newScratchCluster(t *testing.T) *scratchCluster {
	c := &scratchCluster{owners: newOwners(t)}
	header := c.job.Header
	c.job.Header = func(ctx context.Context) (backupfile.Header, error) {
		h, err := header(ctx)
		c.Lock()
		defer c.Unlock()
		h.TypeDeletions = map[string]uint64{"scratch": c.deletions}
		if !c.isGone {
			h.BucketTypes = append(h.BucketTypes, &ringdv1.BucketType{Name: "scratch"})
		}
		return h, err
	}
	c.job.Members = func(context.Context, backupfile.Header, string) PieceWriters { return c }
	c.job.Cluster.Client = fakecluster.DialScripted(t, func(_ context.Context, request any) (any, error) {
		r, ok := request.(*ringdv1.ScanRequest)
		if !ok {
			return nil, nil
		}
		if record := c.record(r.BucketType, r.Partition); record != nil {
			return &ringdv1.ScanResponse{Records: []*ringdv1.Record{record}}, nil
		}
		return nil, fakecluster.Failure(codes.NotFound, "there is no such bucket type")
	})
	return c
}

// record returns the only record of a section, or nil if its type is deleted.
func (c *scratchCluster) record(bucketType string, partition uint32) *ringdv1.Record {
	c.Lock()
	defer c.Unlock()
	r := recordOf(partition, "v")
	if bucketType == "default" {
		return r
	}
	if partition == 2 && c.midway != nil {
		c.midway()
		c.midway = nil
	}
	if c.isGone {
		return nil
	}
	r.Key = &ringdv1.Key{BucketType: bucketType, Key: fmt.Append(nil, c.deletions)}
	return r
}

func (c *scratchCluster) Do(ctx context.Context, _ string, t *Task) (TaskResult, error) {
	return c.Vault.Do(ctx, t, func(_ context.Context, _ *Task, r PieceRequest, add func(*ringdv1.Record) error) (PieceInfo, error) {
		for _, name := range t.BucketTypes {
			record := c.record(name, r.Partition)
			if record == nil {
				return PieceInfo{}, errors.New("there is no such bucket type")
			}
			if err := add(record); err != nil {
				return PieceInfo{}, err
			}
		}
		return PieceInfo{IsFull: r.Since == nil, Position: []byte("1")}, nil
	}, nil)
}

// expectBackup makes a backup, and checks how often a restore would find each key.
func (c *scratchCluster) expectBackup(kind string, want map[string]int) {
	c.t.Helper()
	m := c.backUp(kind)
	chain, err := c.ownBackups().Chain(c.t.Context(), m, nil)
	check(c.t, err)
	types := chain.Last().BucketTypes.Names()
	merged, err := chain.Only(func(s records.Section) bool { return slices.Contains(types, s.BucketType) }).Merge()
	check(c.t, err)
	got := make(map[string]int)
	for {
		r, err := merged.Next()
		check(c.t, err)
		if r == nil {
			break
		} else if !r.Deleted {
			got[string(r.Key.Key)]++
		}
	}
	if !maps.Equal(got, want) {
		c.t.Errorf("backup %d has %v, want %v", m.Number(), got, want)
	}
}

func TestPiecesSurviveTheDeletionOfABucketType(t *testing.T) {
	without := map[string]int{"HUSH": partitions}
	for _, staysDeleted := range []bool{true, false} {
		c := newScratchCluster(t)
		deleteIt := func() { c.deletions, c.isGone = c.deletions+1, staysDeleted }
		c.midway = deleteIt
		c.expectBackup("full", without)
		c.isGone = false
		c.expectBackup("changes", map[string]int{"HUSH": partitions, "1": partitions})

		c.midway = deleteIt
		c.expectBackup("changes", without)
		if staysDeleted {
			c.expectBackup("changes", without)
		}
		c.isGone = false
		c.expectBackup("full", map[string]int{"HUSH": partitions, "2": partitions})

		c.isGone = true
		c.expectBackup("changes", without)
		if strings.Contains(c.notes, "as a client") || strings.Count(c.notes, "leaving out bucket type scratch") != 2 {
			t.Errorf("the notes are %q", c.notes)
		}
	}
}

func TestAStreamSurvivesTheDeletionOfABucketType(t *testing.T) {
	c := newScratchCluster(t)
	c.job.Members = nil
	c.midway = func() { c.isGone = true }
	c.expectBackup("full", map[string]int{"HUSH": partitions, "0": 2})
	c.expectBackup("changes", map[string]int{"HUSH": partitions})
	if strings.Count(c.notes, "scratch was deleted") != 1 {
		t.Errorf("the notes are %q", c.notes)
	}
}
