package request

import (
	"context"
	"fmt"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/ring"
)

func TestCountHasEachKeyOnceWhereverItIsCut(t *testing.T) {
	m := newIndexed()
	for i := range 30 {
		m.values["default"][fmt.Sprint(i)] = "v"
	}
	core := New(m, nil)
	defer core.Close()
	for _, timeout := range []time.Duration{1, time.Minute} { // the first ends each call after one step
		page := new(ringdv1.CountKeysResponse)
		for calls := 0; page.Total == nil && calls < 100; calls++ {
			page = must(core.listing.CountKeys(t.Context(), &ringdv1.CountKeysRequest{Bucket: []byte("b"), Timeout: durationpb.New(timeout), Cursor: page.Cursor}))
		}
		equal(t, "the count", page.Total.GetKeys(), 30)
	}
}

// staleSets is a member at which one owner still lists the removed element 1 of the sets "empty" and
// "full". The set "full" also has the element 2.
type staleSets struct{ *indexed }

func elementOf(set, element string) string { return string(crdt.AppendObject(nil, set)) + element }

func (staleSets) ScanRange(context.Context, replica.MemberScan, replica.Options) (quorum.Parts, error) {
	stale := objectOf(causal.Sibling{})
	return quorum.Parts{Done: true, Parts: []quorum.Part{
		{Name: elementOf("empty", "1"), Object: stale, Unconfirmed: true},
		{Name: elementOf("full", "1"), Object: stale, Unconfirmed: true},
	}}, nil
}

func (staleSets) ReadRanges(_ context.Context, _ []ring.PartitionID, ask replica.Range, _ replica.Options) ([]quorum.Parts, error) {
	switch removed, kept := elementOf("full", "1"), elementOf("full", "2"); {
	case ask.Keys.Contains(removed):
		return []quorum.Parts{{Through: removed}}, nil
	case ask.Keys.Contains(kept):
		return []quorum.Parts{{Done: true, Parts: []quorum.Part{{Name: kept, Object: objectOf(causal.Sibling{})}}}}, nil
	}
	return []quorum.Parts{{Done: true}}, nil
}

func TestSetOnWhichOwnersDifferIsListedByAnyElement(t *testing.T) {
	m := staleSets{newIndexed("sets")}
	sets := m.state.BucketTypes["sets"]
	sets.Data.Kind = crdt.Set
	m.state.BucketTypes["sets"] = sets
	core := New(m, nil)
	defer core.Close()
	var keys []string
	for _, item := range must(core.listing.ListRange(t.Context(), &ringdv1.ListRangeRequest{BucketType: "sets", Bucket: []byte("b")})).Items {
		keys = append(keys, string(item.Key))
	}
	equal(t, "the sets", keys, []string{"full"})
}
