package listing

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/internal/request/workpool"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// bucketMember has sorted bucket names in each partition, and counts those that it returns.
type bucketMember struct {
	filledMember
	names [][]string
	read  atomic.Int64
}

func (m *bucketMember) List(_ context.Context, p ring.PartitionID, ask replica.List, _ replica.Options) (quorum.List, error) {
	first, _ := slices.BinarySearch(m.names[p], ask.After+"\x00")
	rest := m.names[p][first:]
	page := quorum.List{Names: slices.Clone(rest[:min(len(rest), ask.Limit)]), Done: len(rest) <= ask.Limit}
	if n := len(page.Names); n > 0 {
		page.Through = page.Names[n-1]
		m.read.Add(int64(n))
	}
	return page, nil
}

func TestBucketsArePaged(t *testing.T) {
	var all []string
	for i := range 100_000 {
		all = append(all, fmt.Sprintf("%06d", i))
	}
	for _, partitions := range []int{ring.PartitionsMin, 256, ring.PartitionsMax} {
		synctest.Test(t, func(t *testing.T) {
			defer time.Sleep(time.Hour) // idle workers end
			r, err := ring.New(ring.Config{Partitions: partitions, Replicas: 1})
			if err != nil {
				t.Fatal(err)
			}
			m := &bucketMember{names: make([][]string, partitions)}
			m.state = &state.State{Ring: r, Settings: state.DefaultSettings(), BucketTypes: map[string]replica.BucketType{
				replica.OwnType: replica.NewStrictBucketType(replica.OwnType, 1),
			}}
			for i, name := range append(all, replica.ExpiringBucket) {
				m.names[i%partitions] = append(m.names[i%partitions], name)
			}
			s := New(m, workpool.New(), nil)
			list := func(cursor []byte) (names []string, cursors [][]byte) {
				m.read.Store(0)
				request := &ringdv1.ListBucketsRequest{BucketType: replica.OwnType, Cursor: cursor}
				if err := s.ListBuckets(t.Context(), request, func(_ context.Context, page *ringdv1.ListBucketsResponse) error {
					for _, name := range page.Buckets {
						names = append(names, string(name))
					}
					cursors = append(cursors, page.Cursor)
					ahead := int(m.read.Load()) - len(names)
					if len(page.Buckets) > checks.PageNames || ahead > ring.PartitionsMax*partitionNamesMin+len(names)/10 {
						return fmt.Errorf("a page has %d names, and %d more were read", len(page.Buckets), ahead)
					}
					return nil
				}); err != nil {
					t.Fatalf("%d partitions: %v", partitions, err)
				}
				return names, cursors
			}
			names, cursors := list(nil)
			rest, _ := list(cursors[2])
			if !slices.Equal(names, all) || !slices.Equal(rest, all[3*checks.PageNames:]) {
				t.Errorf("%d partitions: %d names, and %d after the third page", partitions, len(names), len(rest))
			}
		})
	}
}
