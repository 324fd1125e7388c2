package member

import (
	"errors"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/testing/wait"
)

// An older member would look for the keys of a collection in the wrong partitions.
func TestCollectionsNeedUpgradedMembers(t *testing.T) {
	t.Parallel()
	a := startMember(t, "a")
	old := configOf(t, "old", a.Endpoints().GRPC)
	old.Role, old.WireMax = state.RoleGateway, 6
	stop(t, startConfig(t, old))
	admin := a.Client().Admin()
	create := &ringdv1.CreateBucketTypeRequest{BucketType: &ringdv1.BucketType{Name: "orders", Separator: "/"}}
	index := &ringdv1.UpdateBucketTypeRequest{BucketType: &ringdv1.BucketType{Name: "default", Indexes: []string{"city"}}}
	for _, err := range []error{
		errOf(admin.CreateBucketType(t.Context(), create)), errOf(a.Client().Bucket("b").CountKeys(t.Context(), "")),
		errOf(admin.UpdateBucketType(t.Context(), index)), a.Client().Bucket("b").Drop(t.Context()), errOf(a.Client().BucketType("default").Delete(t.Context())),
	} {
		if !errors.Is(err, client.ErrPrecondition) || !strings.Contains(err.Error(), "first upgrade old") {
			t.Errorf("beside an older member: %v", err)
		}
	}

	upgraded := old
	upgraded.WireMax = DefaultConfig().WireMax
	m := startConfig(t, upgraded)
	wait.Until(t, "the upgrade is recorded", func() bool { return a.State().Has(state.CapabilityRanges) })
	must(t, errOf(admin.CreateBucketType(t.Context(), create)))
	stop(t, m)
	startIsRefused(t, old, `the bucket type "orders" has a separator`)
	_, err := admin.UpdateBucketType(t.Context(), &ringdv1.UpdateBucketTypeRequest{BucketType: &ringdv1.BucketType{Name: "orders", Separator: ":"}})
	equal(t, "another separator is invalid", errors.Is(err, client.ErrInvalid), true)
	must(t, errOf(a.Client().BucketType("orders").Delete(t.Context())))
	startIsRefused(t, old, "a bucket type was deleted")
}

func TestQueriesOfTheEmbeddedClient(t *testing.T) {
	t.Parallel()
	c, ctx := startSecured(t).Client(), t.Context()
	must(t, errOf(c.Admin().CreateBucketType(ctx, &ringdv1.CreateBucketTypeRequest{BucketType: &ringdv1.BucketType{Name: "shop", Indexes: []string{"n"}}})))
	b := c.BucketType("shop").Bucket("b")
	must(t, errOf(b.Put(ctx, "k", []byte(`{"n":[1,2,3,""]}`))))
	var notes []string
	onNote := client.OnNote(func(note string) { notes = append(notes, note) })
	for want, terms := range []client.Terms{client.Equal("01"), client.Between("1", "3").WithoutFrom().WithoutTo(), client.OneOf("", "3", "3.0")} {
		query, found := client.Query{Index: "n", Terms: terms}, 0
		for _, err := range b.Query(ctx, query, onNote) {
			must(t, err)
			found++
		}
		n, err := b.CountMatches(ctx, query, onNote)
		must(t, err)
		equal(t, "the matches and their count", [2]int{found, int(n)}, [2]int{want, want})
	}
	equal(t, "the notes on 01", len(notes), 2)
	equal(t, "a query for no terms is invalid", errors.Is(errOf(b.CountMatches(ctx, client.Query{Index: "n", Terms: client.OneOf()})), client.ErrInvalid), true)
}

// A user who may only list learns neither values, nor their sizes, nor anything within the objects of a data type.
func TestRangesRevealNoValuesToALister(t *testing.T) {
	t.Parallel()
	s := startSecured(t)
	sets := &ringdv1.BucketType{Name: "sets", Data: ringdv1.DataKind_DATA_KIND_SET}
	must(t, errOf(s.Client().Admin().CreateBucketType(t.Context(), &ringdv1.CreateBucketTypeRequest{BucketType: sets})))
	must(t, errOf(s.Client().Bucket("b").Put(t.Context(), "k", []byte("secret"))))
	s.newUser(t, "list", &ringdv1.Range{}, toList)
	ranges, b := ringdv1.NewRangesClient(s.as(t, "list")), []byte("b")
	refusedWith(t, errOf(ranges.ListRange(t.Context(), &ringdv1.ListRangeRequest{Bucket: b, Values: true})), codes.PermissionDenied, "returned values")
	refusedWith(t, errOf(ranges.ListRange(t.Context(), &ringdv1.ListRangeRequest{BucketType: "sets", Bucket: b})), codes.PermissionDenied, "data type")
	got := new(ringdv1.CountKeysResponse)
	for got.Total == nil {
		var err error
		got, err = ranges.CountKeys(t.Context(), &ringdv1.CountKeysRequest{Bucket: b, Cursor: got.Cursor})
		must(t, err)
	}
	if got.Total.Keys != 1 || got.Total.ValueBytes != nil {
		t.Errorf("the count is %v", got.Total)
	}
}
