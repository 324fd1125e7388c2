package ordered_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/ringd/ringd/internal/ordered"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// Among deleted keys without end, a listing is soon spent, and has come a long way by then.
func TestListingIsSpentAmongTombstones(t *testing.T) {
	for _, n := range []int{1, 256, ring.PartitionsMax} {
		l := ordered.NewListing(ordered.Query{}, make([]ring.PartitionID, n), "")
		read, rounds := 0, 0
		for ; !l.IsSpent() && rounds < 1000; rounds++ {
			partitions, ask := l.Ask(10)
			read += len(partitions) * ask.Limit
			l.Add(slices.Repeat([]quorum.Parts{{Through: fmt.Sprintf("%09d", read)}}, len(partitions)))
			if e, ok := l.Next(0); ok || l.IsDone() {
				t.Fatalf("with %d partitions: the entry %v; done: %v", n, e, l.IsDone())
			}
		}
		if want := fmt.Sprintf("%09d\x00", read); read > 66_000 || rounds > 60 || l.Position() != want {
			t.Errorf("with %d partitions: %d records in %d rounds, up to %q", n, read, rounds, l.Position())
		}
	}
}

func TestOnlyARangeWithinACollectionHasOnePartition(t *testing.T) {
	r, err := ring.New(ring.Config{Partitions: 8, Replicas: 3})
	if err != nil {
		t.Fatal(err)
	}
	for keys, want := range map[replica.KeyRange]int{
		replica.PrefixRange("a::"): 1, replica.PrefixRange("a::b::"): 1, replica.PrefixRange("::"): 1, {From: "a::1", To: "a::2"}: 1,
		replica.PrefixRange("a"): 8, replica.PrefixRange("a:"): 8, {From: "a::1"}: 8, {From: "a::1", To: "b::1"}: 8, {}: 8,
	} {
		if got := ordered.Partitions(r, ordered.Query{Type: replica.BucketType{Separator: "::"}, Keys: keys}); len(got) != want {
			t.Errorf("%q is in the partitions %v, want %d", keys, got, want)
		}
	}
}

// The deleted keys of later collections are not read again while an earlier one is listed.
func TestPartitionsThatAreAheadWait(t *testing.T) {
	l := ordered.NewListing(ordered.Query{}, []ring.PartitionID{0, 1, 2}, "")
	l.Ask(10)
	l.Add([]quorum.Parts{{First: "z/1", Through: "z/9"}, {First: "b/1", Through: "b/9"}, {First: "a/1", Through: "c/1"}})
	l.Next(0)
	if got, _ := l.Ask(10); !slices.Equal(got, []ring.PartitionID{1, 2}) {
		t.Errorf("the partitions %v are read again", got)
	}
}
