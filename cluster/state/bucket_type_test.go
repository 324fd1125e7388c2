package state

import (
	"fmt"
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/crdt"
)

// TestFixedPartsOfABucketType checks that no update changes where objects are stored or how they are read.
func TestFixedPartsOfABucketType(t *testing.T) {
	plain := *bucketType("b", 3)
	counter, precise := plain, plain
	counter.Data.Kind, precise.Data.Precision = crdt.Counter, 12
	everywhere := replica.NewBucketTypeEverywhere("b", 3)
	for _, c := range [][2]replica.BucketType{
		{plain, counter}, {counter, plain}, {plain, precise}, {plain, everywhere}, {everywhere, plain}, {plain, *bucketType("b", 2)},
	} {
		_, err := mustApply(t, firstState(t), Command{CreateBucketType: &c[0]}).Apply(Command{UpdateBucketType: &c[1]})
		mustSay(t, err, "fixed")
	}
}

// TestPartitionOfParts checks that the parts of an object are in its partition, and that plain keys are hashed whole.
func TestPartitionOfParts(t *testing.T) {
	counters := bucketType("counters", 3)
	counters.Data.Kind = crdt.Counter
	s := mustApply(t, firstState(t), Command{CreateBucketType: counters})
	for i := range 20 {
		object := fmt.Sprint("object", i)
		part := crdt.Part{Member: &crdt.Member{Name: "part"}}.Name(object)
		for name, hashed := range map[string]string{"counters": object, replica.DefaultBucketType: part} {
			if got, want := s.Partition(replica.Key{Type: name, Bucket: "b", Key: part}), s.Ring.Partition(name, "b", hashed); got != want {
				t.Errorf("%q of type %s is in partition %d, want %d", part, name, got, want)
			}
		}
	}
}
