package state

import (
	"testing"

	"github.com/ringd/ringd/replica"
)

func TestOlderMembersNeverMeetACompoundIndex(t *testing.T) {
	old := firstState(t)
	old = mustApply(t, old, startAs(old, 11))
	indexes, err := replica.NewIndexes("tenant,created")
	if err != nil {
		t.Fatal(err)
	}
	plain := old.BucketTypes[replica.DefaultBucketType]
	updated, created := plain, replica.NewBucketType("users", plain.N)
	updated.Indexes = indexes
	created.Indexes = indexes
	mustRefuse(t, old, Command{UpdateBucketType: &updated}, "first upgrade m1")
	mustRefuse(t, old, Command{CreateBucketType: &created}, "first upgrade m1")

	indexed := mustApply(t, old, startAs(old, 12), Command{UpdateBucketType: &updated})
	mustRefuse(t, indexed, startAs(indexed, 11), "compound index")
	removed := mustApply(t, indexed, Command{UpdateBucketType: &plain})
	mustRefuse(t, removed, startAs(removed, 11), "had a compound index") // The log still has the command.
}
