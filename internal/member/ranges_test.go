package member

import (
	"errors"
	"testing"

	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
)

func TestASeparatorCannotBeChanged(t *testing.T) {
	t.Parallel()
	admin := startMember(t, "a").Client().Admin()
	create := &ringdv1.CreateBucketTypeRequest{BucketType: &ringdv1.BucketType{Name: "orders", Separator: "/"}}
	must(t, errOf(admin.CreateBucketType(t.Context(), create)))
	_, err := admin.UpdateBucketType(t.Context(), &ringdv1.UpdateBucketTypeRequest{BucketType: &ringdv1.BucketType{Name: "orders", Separator: ":"}})
	equal(t, "another separator is invalid", errors.Is(err, client.ErrInvalid), true)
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
