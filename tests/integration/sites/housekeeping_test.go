package sites_test

import (
	"errors"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
)

// The home folds increments while another site clears them. Its counter has room for three, which tells when it has folded.
func TestClearAwayFromTheHomeOutlastsFolding(t *testing.T) {
	t.Parallel()
	ctx, east, west := t.Context(), startSite(t, "east", 1, 8), startSite(t, "west", 1, 16)
	east.create(&ringdv1.BucketType{Name: "counts", Data: ringdv1.DataKind_DATA_KIND_COUNTER})
	settings := map[string]string{"once_window": "10s", "once_records_max": "3", "anti_entropy_every": "1s"}
	must(t, errOf(east.client().Admin().UpdateSettings(ctx, &ringdv1.UpdateSettingsRequest{Values: settings})))
	increment := func(by int64) error {
		id := client.NewRequestID()
		return errOf(ringdv1.NewDataTypesClient(east.client().Conn()).Update(ctx, &ringdv1.UpdateRequest{
			Key: &ringdv1.Key{BucketType: "counts", Bucket: []byte("b"), Key: []byte("k")}, RequestId: id[:],
			Changes: []*ringdv1.Change{{Change: &ringdv1.Change_Increment{Increment: by}}},
			Options: &ringdv1.WriteOptions{Delivery: ringdv1.Delivery_DELIVERY_EXACTLY_ONCE},
		}))
	}
	awaitCount := func(s *testSite, want string) {
		s.await("the count", want, func() (any, error) { return s.bucket("counts").Counter("k").Value(ctx) })
	}
	west.link(east, "counts")
	must(t, errors.Join(increment(10), increment(20), increment(40)))
	awaitCount(west, "70")
	west.unlink(east)
	must(t, west.bucket("counts").Counter("k").Clear(ctx))
	east.await("room for an increment", "true", func() (any, error) { return true, increment(1) })

	// West does not fold, so only its reads can make up for the sum.
	request := west.request(east, "counts")
	request.Direction = pull
	must(t, west.tryLink(request))
	west.awaitStatus(isCaughtUp)
	awaitCount(west, "1")
	var saved []int64
	for p := range uint32(16) {
		page, err := west.client().Scan(ctx, &ringdv1.ScanRequest{BucketType: "counts", Partition: p})
		must(t, err)
		for _, r := range page.Records {
			saved = append(saved, r.Entry.GetCounter())
		}
	}
	if len(saved) != 1 || saved[0] != 1 {
		t.Errorf("a backup has the counts %v, want 1", saved)
	}
	request.Direction = ringdv1.LinkDirection_LINK_DIRECTION_BOTH
	must(t, west.tryLink(request))
	awaitCount(east, "1")
}
