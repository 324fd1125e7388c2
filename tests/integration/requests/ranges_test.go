package requests_test

import (
	"errors"
	"testing"

	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
)

func TestASeparatorCannotBeChanged(t *testing.T) {
	t.Parallel()
	admin := membertest.Start(t, "a").Client().Admin()
	create := &ringdv1.CreateBucketTypeRequest{BucketType: &ringdv1.BucketType{Name: "orders", Separator: "/"}}
	expect.NoError(t, expect.ErrOf(admin.CreateBucketType(t.Context(), create)))
	_, err := admin.UpdateBucketType(t.Context(), &ringdv1.UpdateBucketTypeRequest{BucketType: &ringdv1.BucketType{Name: "orders", Separator: ":"}})
	expect.Equal(t, "another separator is invalid", errors.Is(err, client.ErrInvalid), true)
}

func TestQueriesOfTheEmbeddedClient(t *testing.T) {
	t.Parallel()
	c, ctx := membertest.StartSecured(t).Client(), t.Context()
	expect.NoError(t, expect.ErrOf(c.Admin().CreateBucketType(ctx, &ringdv1.CreateBucketTypeRequest{BucketType: &ringdv1.BucketType{Name: "shop", Indexes: []string{"n"}}})))
	b := c.BucketType("shop").Bucket("b")
	expect.NoError(t, expect.ErrOf(b.Put(ctx, "k", []byte(`{"n":[1,2,3,""]}`))))
	var notes []string
	onNote := client.OnNote(func(note string) { notes = append(notes, note) })
	for want, terms := range []client.Terms{client.Equal("01"), client.Between("1", "3").WithoutFrom().WithoutTo(), client.OneOf("", "3", "3.0")} {
		query, found := client.Query{Index: "n", Terms: terms}, 0
		for _, err := range b.Query(ctx, query, onNote) {
			expect.NoError(t, err)
			found++
		}
		n, err := b.CountMatches(ctx, query, onNote)
		expect.NoError(t, err)
		expect.Equal(t, "the matches and their count", [2]int{found, int(n)}, [2]int{want, want})
	}
	expect.Equal(t, "the notes on 01", len(notes), 2)
	expect.Equal(t, "a query for no terms is invalid", errors.Is(expect.ErrOf(b.CountMatches(ctx, client.Query{Index: "n", Terms: client.OneOf()})), client.ErrInvalid), true)
}

// A user who may only list learns neither values, nor their sizes, nor anything within the objects of a data type.
func TestRangesRevealNoValuesToALister(t *testing.T) {
	t.Parallel()
	s := membertest.StartSecured(t)
	sets := &ringdv1.BucketType{Name: "sets", Data: ringdv1.DataKind_DATA_KIND_SET}
	expect.NoError(t, expect.ErrOf(s.Client().Admin().CreateBucketType(t.Context(), &ringdv1.CreateBucketTypeRequest{BucketType: sets})))
	expect.NoError(t, expect.ErrOf(s.Client().Bucket("b").Put(t.Context(), "k", []byte("secret"))))
	s.NewUser(t, "list", &ringdv1.Range{}, membertest.ToList)
	ranges, b := ringdv1.NewRangesClient(s.As(t, "list")), []byte("b")
	expect.RefusedWith(t, expect.ErrOf(ranges.ListRange(t.Context(), &ringdv1.ListRangeRequest{Bucket: b, Values: true})), codes.PermissionDenied, "returned values")
	expect.RefusedWith(t, expect.ErrOf(ranges.ListRange(t.Context(), &ringdv1.ListRangeRequest{BucketType: "sets", Bucket: b})), codes.PermissionDenied, "data type")
	got := new(ringdv1.CountKeysResponse)
	for got.Total == nil {
		var err error
		got, err = ranges.CountKeys(t.Context(), &ringdv1.CountKeysRequest{Bucket: b, Cursor: got.Cursor})
		expect.NoError(t, err)
	}
	if got.Total.Keys != 1 || got.Total.ValueBytes != nil {
		t.Errorf("the count is %v", got.Total)
	}
}
