package http_test

import (
	"fmt"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

func TestAnyTextIsAnIdempotencyKey(t *testing.T) {
	for _, c := range []struct{ first, again string }{
		{"9f1c2d3e-4b5a-4c6d-8e7f-0a1b2c3d4e5f", `"9F1C2D3E4B5A4C6D8E7F0A1B2C3D4E5F"`},
		{`"order-17"`, "order-17"},
		{"sixteen bytes ..", "sixteen bytes .."},
	} {
		first, again := "Idempotency-Key: "+c.first, "Idempotency-Key: "+c.again
		for bucketType, header := range map[string]string{"default": "Ringd-Context: ", "strict": "If-Match: "} {
			key := fmt.Sprintf("/v1/types/%s/buckets/%s/keys/k", bucketType, fresh())
			match := header + send(t, "PUT "+key, "old").is(204).etag()
			written := send(t, "PUT "+key+"?ttl=1h", "mine", first, match).is(204)
			send(t, "PUT "+key, "other").is(204)
			send(t, "PUT "+key+"?ttl=1h&timeout=1m", "mine", again, match).is(204).has("ETag", written.etag())
			send(t, "PUT "+key+"?ttl=1h", "changed", again, match).is(422, "another request", `"maybe_applied":false`)
			send(t, "DELETE "+key, "", again).is(422)
			send(t, "GET "+key, "").isExactly(200, "other")
			send(t, "PUT "+key+"2", "for another key", again).is(204)
		}
	}
}

func TestEveryKindOfWriteTakesAnIdempotencyKey(t *testing.T) {
	const id = "Idempotency-Key: order-17"
	bucket := fresh()
	keys, counter := "/v1/buckets/"+bucket+"/keys/", "/v1/types/counters/buckets/"+bucket+"/counters/k"
	set, tally := "/v1/types/sets/buckets/"+bucket+"/datatypes/k", "/v1/services/tally/add/keys/"+bucket
	send(t, "PUT "+keys+"old", "old").is(204)
	sendAll := func() {
		send(t, "DELETE "+keys+"old", "", id).is(204)
		send(t, "DELETE "+keys+"none", "", id).is(204)
		send(t, "POST "+counter+"?by=5", "", id).isExactly(200, `{"count":5}`)
		send(t, "POST "+set, `{"changes":[{"add":"milk"}]}`, id).is(204)
		send(t, "POST "+tally, "5", id).isExactly(200, "5")
		send(t, "POST /v1/buckets/"+bucket+"/batch/put", `{"items":[{"key":"a","value":"1"},{"key":"b","value":"1","idempotency_key":"own"}]}`, id).is(200)
	}
	sendAll()
	send(t, "GET "+keys+"old", "").is(404)
	for _, key := range []string{"old", "none", "a", "b"} {
		send(t, "PUT "+keys+key, "later").is(204)
	}
	send(t, "POST "+counter, "").is(200)
	send(t, "POST "+set, `{"changes":[{"remove":"milk"}]}`).is(204)
	sendAll()
	for _, key := range []string{"old", "none", "a", "b"} {
		send(t, "GET "+keys+key, "").isExactly(200, "later")
	}
	send(t, "POST "+counter, "").isExactly(200, `{"count":7}`)
	send(t, "GET "+set+"?count=true", "").is(200, `"count":0`)
	send(t, "POST "+tally, "1").isExactly(200, "6")
	send(t, "POST "+tally, "1", id).is(422, `"code":"usage"`)
	send(t, "POST /v1/buckets/"+bucket+"/batch/put", `{"items":[{"key":"b","value":"2","idempotency_key":"own"}]}`).is(200, "another request")
}

func TestRetriesOfInsertsPatchesAndBatchDeletes(t *testing.T) {
	const id, mergePatch = "Idempotency-Key: order-17", "Content-Type: application/merge-patch+json"
	bucket := "/v1/types/strict/buckets/" + fresh()
	inserted := send(t, "POST "+bucket+"/keys", `{"n":1}`, id).is(201)
	key := bucket + "/keys/" + inserted.field("key")
	send(t, "PATCH "+key, `{"n":2}`, id, mergePatch, "If-Match: "+inserted.etag()).is(204)
	send(t, "POST "+bucket+"/batch/delete", `{"items":[{"key":"k"}]}`, id).is(200)
	for range 20 {
		send(t, "PUT "+key, "later").is(204)
	}
	send(t, "PUT "+bucket+"/keys/k", "later").is(204)
	equal(t, "the retry of an insert", send(t, "POST "+bucket+"/keys", `{"n":1}`, id).is(201).body, inserted.body)
	send(t, "PATCH "+key, `{"n":2}`, id, mergePatch, "If-Match: "+inserted.etag()).is(204)
	send(t, "POST "+bucket+"/batch/delete", `{"items":[{"key":"k"}]}`, id).is(200)
	send(t, "GET "+key, "").isExactly(200, "later")
	send(t, "GET "+bucket+"/keys/k", "").isExactly(200, "later")
}

func TestARefusalThatKnowsNothingOfEarlierAttemptsSaysSo(t *testing.T) {
	slow := fresh()
	_, err := grpc.Admin().CreateBucketType(t.Context(), &ringdv1.CreateBucketTypeRequest{BucketType: &ringdv1.BucketType{Name: slow, RequestRate: new(uint32(1))}})
	must(t, err)
	for header, maybe := range map[string]bool{"Idempotency-Key: order-17": true, "Accept: */*": false} {
		put := func() reply { return send(t, "PUT /v1/types/"+slow+"/buckets/b/keys/k", "v", header) }
		got := put()
		for n := 0; got.status != 429 && n < 100; n++ {
			got = put()
		}
		got.is(429, fmt.Sprint(`"maybe_applied":`, maybe))
		send(t, "PUT "+freshKey(), "v", header, "Sec-Fetch-Site: cross-site").is(403, fmt.Sprint(`"maybe_applied":`, maybe))
	}
	send(t, "PUT "+freshKey(), "v", "Idempotency-Key: 017f22e2-79b0-7cc3-98c4-dc0c0c07398f").is(400, "random UUID", `"maybe_applied":true`)
}
