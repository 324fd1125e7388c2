package feeds

import (
	"context"
	"fmt"
	"slices"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/feed"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/ring"
)

func TestFeedNamesEachObjectOfADataTypeOnceInABatch(t *testing.T) {
	part := func(bucket, key, element string) replica.Change {
		of := checks.DataObject{Key: replica.Key{Type: "t", Bucket: bucket, Key: key}}
		return replica.Change{Key: of.Part(crdt.Part{Member: &crdt.Member{Name: element}})}
	}
	var got []string
	sink := &feedSink{
		bucketType: replica.BucketType{Data: replica.DataType{Kind: crdt.Set}},
		send: func(_ context.Context, r *ringdv1.ChangesResponse) error {
			for _, c := range r.Changes {
				got = append(got, fmt.Sprintf("%v %s/%s", c.Kind, c.Bucket, c.Key))
			}
			return nil
		},
	}
	for _, changes := range [][]replica.Change{
		{part("a", "k", "1"), part("b", "k", "1"), part("a", "k2", "1"), part("a", "k", "2")},
		{part("a", "k", "3")},
	} {
		if err := sink.Send(t.Context(), feed.Batch{Changes: changes}); err != nil {
			t.Fatal(err)
		}
	}
	if want := []string{"CHANGED a/k", "CHANGED b/k", "CHANGED a/k2", "CHANGED a/k"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestFeedTellsWhatAReadWouldReturn(t *testing.T) {
	value := func(counter uint64, size int) causal.Sibling {
		return causal.Sibling{Dot: causal.Dot{Actor: 1, Counter: counter}, Value: make([]byte, size), ValueSize: size}
	}
	expired, deleted := value(2, 1), causal.Sibling{Dot: causal.Dot{Actor: 1, Counter: 2}, Tombstone: true}
	expired.Expiry = 1
	sink := &feedSink{service: &Service{check: checks.New(fakeMember{})}}
	for name, c := range map[string]struct {
		object causal.Object
		want   string
	}{
		"siblings":               {objectOf(value(1, 1), value(2, 2)), "WRITTEN 2 true"},
		"one has expired":        {objectOf(value(1, 1), expired), "WRITTEN 1 true"},
		"all have expired":       {objectOf(expired), "EXPIRED 0 true"},
		"deleted":                {objectOf(deleted), "DELETED 0 true"},
		"as large as an event":   {objectOf(value(1, changeBytesMax-1), value(2, 1)), "WRITTEN 2 true"},
		"too large for an event": {objectOf(value(1, changeBytesMax), value(2, 1)), "CHANGED 0 false"},
	} {
		k := replica.Key{Type: replica.DefaultBucketType, Bucket: "b", Key: "k"}
		out := sink.changeTo(replica.Change{Key: k, Object: c.object})
		hasContext := string(out.Context) == string(sink.service.check.Seal(k, causal.Context{Seen: c.object.Context, Absent: out.Kind == ringdv1.KeyChange_EXPIRED || out.Kind == ringdv1.KeyChange_DELETED}))
		equal(t, name, fmt.Sprint(out.Kind, " ", len(out.Siblings), " ", hasContext), c.want)
	}
}

func TestPositionBelongsToItsFeedBucketAndPartition(t *testing.T) {
	source, at := feed.Source{Bucket: "b", Feed: replica.Feed{ID: 1}}, replica.Position{At: 5, Until: 6}
	var sent []*ringdv1.FeedPosition
	sink := &feedSink{source: source, send: func(_ context.Context, r *ringdv1.ChangesResponse) error { sent = r.Positions; return nil }}
	equal(t, "error", sink.Send(t.Context(), feed.Batch{Positions: map[ring.PartitionID]replica.Position{3: at, 4: {}}}), nil)
	equal(t, "the position that comes back", must(positionsFrom(source, sent))[3].Until, at.Until)
	// Readers store their positions, so these bytes never change.
	equal(t, "the checksum", fmt.Sprintf("%x", sent[0].Token[len(sent[0].Token)-4:]), "db0283e5")
	for name, refused := range map[string]func() error{
		"feed": func() error {
			_, err := positionsFrom(feed.Source{Bucket: "b", Feed: replica.Feed{ID: 3}}, sent)
			return err
		},
		"bucket": func() error { _, err := positionsFrom(feed.Source{Feed: source.Feed}, sent); return err },
		"partition": func() error {
			_, err := positionsFrom(source, []*ringdv1.FeedPosition{sent[1], {Partition: 5, Token: sent[0].Token}})
			return err
		},
	} {
		equal(t, "another "+name, replica.KindOf(refused()), replica.KindPrecondition)
	}
}

func TestFeedTellsExpiryFromDeletion(t *testing.T) {
	swept, deleted := causal.Sibling{Tombstone: true, Expiry: 1}, causal.Sibling{Tombstone: true}
	for name, c := range map[string]struct {
		siblings []causal.Sibling
		want     bool
	}{
		"swept":             {[]causal.Sibling{swept}, true},
		"not swept yet":     {[]causal.Sibling{{Expiry: 1}, swept}, true},
		"deleted":           {[]causal.Sibling{deleted}, false},
		"swept and deleted": {[]causal.Sibling{swept, deleted}, false},
		"forgotten":         {nil, false},
	} {
		if got := hasExpired(causal.Object{Siblings: c.siblings}); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
