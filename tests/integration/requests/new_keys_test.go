package requests_test

import (
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/format/counts"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/replica"
)

// TestNewKeysAreWrittenTogether sends batches and restores of one partition, in which a few keys are not new.
func TestNewKeysAreWrittenTogether(t *testing.T) {
	c := membertest.StartCluster(t, 3)
	m, others := c.Members[0], c.Members[1:]
	newKeys := func() (keys []replica.Key) {
		for range 20 {
			keys = append(keys, membertest.KeyIn(m, replica.DefaultBucketType, 1))
		}
		return keys
	}
	for _, k := range newKeys()[:2] { // the first has the owners build their tables of versions
		membertest.Put(t, m, k, "v")
	}
	kv := ringdv1.NewKVClient(membertest.Dial(t, m, ""))
	batchOf := func(keys []replica.Key) *ringdv1.BatchPutRequest {
		batch := new(ringdv1.BatchPutRequest)
		for _, k := range keys {
			batch.Requests = append(batch.Requests, &ringdv1.PutRequest{
				Key: membertest.ProtoKey(k), Value: []byte(k.Key), ContentType: k.Key, Ttl: durationpb.New(time.Hour),
				Options: &ringdv1.WriteOptions{W: counts.To(replica.All), Timeout: durationpb.New(time.Minute)},
			})
		}
		return batch
	}

	t.Run("batch", func(t *testing.T) {
		keys := newKeys()
		membertest.Put(t, m, keys[0], "old")
		batch := batchOf(keys)
		batch.Requests[1].Key.Key = nil
		batch.Requests[2].Return = ringdv1.PutRequest_RETURN_BODY
		stores, puts := membertest.Refuse[replica.Store](t, c.Filters[others[0]], 0, 0), m.Metric(t, "request_seconds", "put")
		out, err := kv.BatchPut(t.Context(), batch)
		expect.NoError(t, err)
		expect.Equal(t, "messages to an owner", stores.Load(), 3)
		expect.Equal(t, "puts in the metrics", m.Metric(t, "request_seconds", "put")-puts, len(keys)-1)
		expect.Equal(t, "siblings of the old key", out.Results[0].Response.GetSiblingCount(), 2)
		expect.Equal(t, "field that is wrong", out.Results[1].Error.GetField(), "key")
		expect.Equal(t, "siblings that were asked for", len(out.Results[2].Response.GetSiblings()), 1)
		for i, k := range keys[3:] {
			s := membertest.Get(t, others[1], k).Siblings
			if len(s) != 1 || string(s[0].Value) != k.Key || s[0].ContentType != k.Key || s[0].Expiry == 0 || !membertest.Holds(others[1], k) {
				t.Errorf("%s has %+v", k.Key, s)
			}
			expect.Equal(t, "siblings of a new key", out.Results[3+i].Response.GetSiblingCount(), 1)
			batch.Requests[3+i].Context, batch.Requests[3+i].Value = out.Results[3+i].Response.GetContext(), []byte("next")
		}
		expect.NoError(t, expect.ErrOf(kv.BatchPut(t.Context(), batch)))
		expect.Equal(t, "values after a put with the context", membertest.Values(t, m, keys[9]), []string{"next"})
	})

	t.Run("batch that an owner refuses", func(t *testing.T) {
		membertest.Refuse[replica.Store](t, c.Filters[others[0]], replica.KindStorage, 1)
		out, err := kv.BatchPut(t.Context(), batchOf(newKeys()))
		expect.NoError(t, err)
		for _, r := range out.Results {
			expect.Equal(t, "maybe applied", r.Error.GetMaybeApplied(), true)
		}
	})

	for name, isOlder := range map[string]bool{"restore": false, "restore beside owners that can't tell": true} {
		t.Run(name, func(t *testing.T) {
			keys, restore := newKeys(), &ringdv1.RestoreRequest{BucketType: replica.DefaultBucketType}
			for _, k := range keys {
				restore.Records = append(restore.Records, &ringdv1.Record{Key: membertest.ProtoKey(k), Siblings: []*ringdv1.Sibling{{Value: []byte(k.Key)}}})
			}
			restore.Records[1].Siblings[0].ExpiryUnixMs = 1
			for _, other := range others {
				membertest.StoreAt(t, other, keys[0]) // the coordinator has missed this write
				if isOlder {
					membertest.Refuse[replica.FindNew](t, c.Filters[other], replica.KindInternal, 100)
				}
			}
			gets := m.Metric(t, "request_seconds", "get")
			outcomes := func() (all []ringdv1.RestoreResponse_Outcome) {
				out, err := ringdv1.NewRecordsClient(membertest.Dial(t, m, "")).Restore(t.Context(), restore)
				expect.NoError(t, err)
				for _, r := range out.Results {
					all = append(all, r.Outcome)
				}
				return all
			}
			wanted := func(rest ringdv1.RestoreResponse_Outcome) []ringdv1.RestoreResponse_Outcome {
				all := slices.Repeat([]ringdv1.RestoreResponse_Outcome{rest}, len(keys))
				all[0], all[1] = ringdv1.RestoreResponse_KEPT, ringdv1.RestoreResponse_EXPIRED
				return all
			}
			expect.Equal(t, "outcomes", outcomes(), wanted(ringdv1.RestoreResponse_WRITTEN))
			if !isOlder {
				expect.Equal(t, "keys that were read", m.Metric(t, "request_seconds", "get")-gets, 1)
			}
			expect.Equal(t, "outcomes of a repetition", outcomes(), wanted(ringdv1.RestoreResponse_EQUAL))
			expect.Equal(t, "values", membertest.Values(t, m, keys[9]), []string{keys[9].Key})
		})
	}
}
