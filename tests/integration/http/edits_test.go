package http_test

import (
	"fmt"
	"strings"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

const (
	asPatch  = "Content-Type: application/merge-patch+json"
	ifExists = "If-Match: *"
)

// plainAndStrict returns the paths of two new buckets.
func plainAndStrict() []string {
	return []string{"/v1/buckets/" + fresh(), "/v1/types/strict/buckets/" + fresh()}
}

func TestWriteOnlyIfTheKeyExists(t *testing.T) {
	key := freshStrictKey()
	refusesAll := func() {
		t.Helper()
		send(t, "PUT "+key, "v", ifExists).is(412, "has no value")
		send(t, "DELETE "+key, "", ifExists).is(412, "has no value")
		send(t, "PATCH "+key+"?ttl=1h", "", ifExists).is(412, "has no value")
		send(t, "GET "+key, "").is(404)
	}
	refusesAll()
	send(t, "PUT "+key, "one").is(204)
	send(t, "PUT "+key, "two", ifExists).is(204)
	send(t, "GET "+key, "").isExactly(200, "two")
	send(t, "PATCH "+key+"?ttl=1h", "", ifExists).is(204)

	once := newKey()
	send(t, "DELETE "+key, "", ifExists, once).is(204)
	refusesAll()
	send(t, "PUT "+key, "later").is(204)
	send(t, "DELETE "+key, "", ifExists, once).is(204)
	send(t, "GET "+key, "").isExactly(200, "later")

	send(t, "PUT "+key+"?expiry=2001-01-01T00:00:00Z", "expired").is(204)
	refusesAll()
}

func TestBatchesOfConditionsAndDeletions(t *testing.T) {
	bucket := "/v1/types/strict/buckets/" + fresh()
	stale := send(t, "PUT "+bucket+"/keys/changed", "old").etag()
	for _, name := range []string{"a", "%FF", "changed", "kept", "there"} {
		send(t, "PUT "+bucket+"/keys/"+name, "v").is(204)
	}
	// Enough new keys for bundles, which would check no such condition.
	items := `{"key":"there","value":"new","if_exists":true}`
	for i := range 64 {
		items += fmt.Sprintf(`,{"key":"missing%d","value":"v","if_exists":true}`, i)
	}
	put := send(t, "POST "+bucket+"/batch/put", `{"items":[`+items+`]}`).is(200)
	equal(t, "refused puts", strings.Count(put.body, `"precondition"`), 64)
	send(t, "GET "+bucket+"/keys/there", "").isExactly(200, "new")

	deleted := send(t, "POST "+bucket+"/batch/delete", `{"items":[{"key":"a"},{"key_b64":"/w=="},{"key":"there","if_exists":true},{"key":"none"},
			{"key":"missing","if_exists":true},{"key":"changed","if_match":true,"context":`+stale+`},{"key":"kept","context":""},{"key":""}]}`).is(200)
	for i, want := range []string{4: "precondition", "precondition", "precondition", "usage"} {
		if want != "" {
			equal(t, fmt.Sprint("result ", i), deleted.field("results", i, "error", "code"), want)
		}
	}
	equal(t, "failed deletions", strings.Count(deleted.body, `"error"`), 4)
	send(t, "GET "+bucket+"/count", "").is(200, `"keys":2`)
	send(t, "POST "+bucket+"/batch/delete", `{"items":[{"key":"kept"},{"key":"k","if_exists":true,"context":""}]}`).is(400, "items[1]")
	send(t, "GET "+bucket+"/keys/kept", "").is(200)
}

func TestKeysThatTheMemberDraws(t *testing.T) {
	for _, bucket := range plainAndStrict() {
		last := "a b/"
		for i := range 20 {
			stored := send(t, "POST "+bucket+"/keys?prefix=a+b/", fmt.Sprint(i), "Content-Type: text/plain").is(201)
			key := stored.field("key")
			if key <= last || !strings.HasPrefix(key, "a b/") {
				t.Fatalf("the key %q follows %q", key, last)
			}
			last = key
			send(t, "GET "+stored.header.Get("Location"), "").isExactly(200, fmt.Sprint(i)).has("ETag", stored.etag()).has("Content-Type", "text/plain")
		}
		once := newKey()
		first := send(t, "POST "+bucket+"/keys", "v", once).is(201)
		send(t, "DELETE "+first.header.Get("Location"), "").is(204)
		equal(t, "the key of a retry", send(t, "POST "+bucket+"/keys", "v", once).is(201).field("key"), first.field("key"))
		send(t, "GET "+bucket+"/count", "").is(200, `"keys":20`)
		send(t, "POST "+bucket+"/keys?prefix="+strings.Repeat("p", 1000), "v").is(400, "key_bytes_max")
	}
}

func TestMergePatch(t *testing.T) {
	key := "/v1/types/strict/buckets/" + fresh() + "/keys/k"
	send(t, "PATCH "+key, `{"a":1}`, asPatch).is(404, "no value")
	send(t, "PATCH "+key, `{"a":1}`, asPatch, ifExists).is(412)
	put := send(t, "PUT "+key+"?expiry=2100-01-01T00:00:00Z", `{"id": 9007199254740993, "fax": "1"}`, "Content-Type: application/json", "Ringd-Metadata: by=a").is(204)

	once := newKey()
	patched := send(t, "PATCH "+key, `{"fax":null,"n":1}`, asPatch+"; charset=utf-8", "If-Match: "+put.etag(), once).is(204)
	send(t, "GET "+key, "").isExactly(200, `{"id": 9007199254740993, "n":1}`).has("ETag", patched.etag()).
		has("Content-Type", "application/json").has("Ringd-Metadata", "by=a").has("Ringd-Expiry", "2100-01-01T00:00:00.000Z")
	send(t, "PATCH "+key, `{"n":2}`, asPatch, "If-Match: "+put.etag()).is(412)

	send(t, "PATCH "+key+"?expiry=never", `{"n":3}`, asPatch, "Ringd-Metadata: ", "Ringd-Content-Type: text/json").is(204)
	send(t, "PATCH "+key, `{"fax":null,"n":1}`, asPatch+"; charset=utf-8", "If-Match: "+put.etag(), once).is(204)
	send(t, "GET "+key, "").is(200, `"n":3`).has("Content-Type", "text/json").has("Ringd-Metadata", "").has("Ringd-Expiry", "")
}

func TestRefusedPatches(t *testing.T) {
	name := fresh()
	_, err := grpc.Admin().CreateBucketType(t.Context(), &ringdv1.CreateBucketTypeRequest{BucketType: &ringdv1.BucketType{Name: name, Strict: true, Indexes: []string{"n"}}})
	must(t, err)
	key, half := "/v1/types/"+name+"/buckets/b/keys/k", strings.Repeat("x", 600<<10)
	send(t, "PUT "+key, "milk").is(204)
	send(t, "PATCH "+key, `{}`, asPatch).is(400, "is not JSON", `"field":"value"`, `"maybe_applied":false`)

	// A value of this size is stored apart from its key.
	send(t, "PUT "+key, `{"a":"`+half+`"}`).is(204)
	etag := send(t, "PATCH "+key, `{"n":1}`, asPatch).is(204).etag()
	send(t, "PATCH "+key, `{"b":"`+half+`"}`, asPatch).is(400, "value_bytes_max")
	send(t, "PATCH "+key, `{"n":[0`+strings.Repeat(",0", 1000)+`]}`, asPatch).is(400, "1001 terms")
	send(t, "PATCH "+key, `{"n":`, asPatch).is(400, `"field":"patch"`)
	send(t, "PATCH "+key, `{"n":2}`, "Content-Type: application/x-www-form-urlencoded").is(415).has("Accept-Patch", "application/merge-patch+json, application/json-patch+json")
	send(t, "PATCH "+key+"?ttl=1h", "", "Ringd-Metadata: by=a").is(400, "only the expiry")
	send(t, "GET "+key, "").isExactly(200, `{"a":"`+half+`","n":1}`).has("ETag", etag)
	send(t, "PATCH /v1/buckets/b/keys/k", `{}`, asPatch).is(400, "not strict")
}
