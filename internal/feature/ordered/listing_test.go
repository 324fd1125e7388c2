package ordered_test

import (
	"testing"

	"github.com/ringd/ringd/internal/feature/ordered"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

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
