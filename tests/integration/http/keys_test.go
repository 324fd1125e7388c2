package http_test

import (
	"encoding/base64"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/wait"
)

func freshKey() string { return "/v1/buckets/" + fresh() + "/keys/k" }

func freshStrictKey() string { return "/v1/types/strict/buckets/" + fresh() + "/keys/k" }

func TestAPutReplacesWhatIsThere(t *testing.T) {
	key := freshKey()
	send(t, "GET "+key, "").is(404, `"code":"not_found"`).has("ETag", `""`)
	send(t, "PUT "+key, "a=1&b", "Content-Type: application/x-www-form-urlencoded").is(204) // as curl -d sends it
	send(t, "GET "+key, "").isExactly(200, "a=1&b").has("Content-Type", "application/x-www-form-urlencoded")
	send(t, "PUT "+key+"?w=all&dw=1&pw=one&sloppy=false&timeout=1m", "second").is(204).has("Ringd-Siblings", "1")
	got := send(t, "GET "+key+"?r=quorum&pr=none", "").isExactly(200, "second").has("Content-Type", "application/octet-stream")
	if modified, err := time.Parse(time.RFC1123, got.header.Get("Last-Modified")); err != nil || time.Since(modified).Abs() > time.Hour {
		t.Errorf("Last-Modified is %v, %v", modified, err)
	}
	send(t, "HEAD "+key, "").isExactly(200, "").has("Content-Length", "6").has("ETag", got.etag())
	send(t, "GET "+key, "", "If-None-Match: "+got.etag()).isExactly(304, "")
	send(t, "PUT "+key, "").is(204)
	send(t, "GET "+key, "", "If-None-Match: "+got.etag()).isExactly(200, "")
	send(t, "DELETE "+key, "").is(204)
	send(t, "GET "+key, "").is(404)
	send(t, "PUT "+key+"?delivery=at-most-once", "late").is(202).has("ETag", "")
	wait.Until(t, "the write arrives", func() bool { return send(t, "GET "+key, "").body == "late" })
}

func TestSiblingsAreShownAndResolved(t *testing.T) {
	key := freshKey()
	first := send(t, "PUT "+key, "first").is(204).etag()
	send(t, "PUT "+key, "milk", "Ringd-Context: "+first, "Content-Type: text/plain", "Ringd-Metadata: by=phone").is(204)
	send(t, "PUT "+key, "\xff\x00", "Ringd-Context: "+first).is(204)
	send(t, "PUT "+key, "", `Ringd-Context: ""`).is(204).has("Ringd-Siblings", "3")
	send(t, "DELETE "+key, "", "Ringd-Context: "+first).is(204)
	got := send(t, "GET "+key, "").is(300, `"value":"milk","content_type":"text/plain","metadata":{"by":"phone"}`, `"value_b64":"/wA="`, `"deleted":true`, `"value":""`)
	got.has("ETag", `"`+got.field("context")+`"`).has("Ringd-Siblings", "4")
	send(t, "HEAD "+key, "").isExactly(300, "").has("Ringd-Siblings", "4")
	send(t, "PUT "+key, "merged", "Ringd-Context: "+got.field("context")).is(204)
	send(t, "GET "+key, "").isExactly(200, "merged")
}

func TestConditions(t *testing.T) {
	key := freshStrictKey()
	first := send(t, "PUT "+key, "1", "If-None-Match: *").is(204).etag()
	send(t, "PUT "+key, "no", "If-None-Match: *").is(412, `"code":"precondition"`, `"maybe_applied":false`)
	send(t, "PUT "+key, "no", `If-Match: ""`).is(412)
	second := send(t, "PUT "+key, "2", "If-Match: W/"+first).is(204)
	send(t, "PUT "+key, "no", "If-Match: "+first).is(412)
	send(t, "DELETE "+key, "", "If-Match: "+first).is(412)
	send(t, "DELETE "+key, "", `Ringd-Context: ""`).is(412) // the context of a read that found nothing deletes nothing
	version := second.header.Get("Ringd-Version")
	equal(t, "there is a version", version != "", true)
	send(t, "GET "+key, "").isExactly(200, "2").has("Ringd-Version", version)
	send(t, "DELETE "+key, "", "If-Match: "+second.etag()).is(204)
	send(t, "PUT "+key, "3", "If-Match: "+send(t, "GET "+key, "").is(404).etag()).is(204)
}

// Two conflicting writes could both pass their conditions, and the renewal of a session could undo its logout.
func TestConditionsAndChangesOfTheExpiryNeedAStrictKey(t *testing.T) {
	const advice = "use a strict bucket type"
	bucket := "/v1/buckets/" + fresh()
	key := bucket + "/keys/k"
	etag := send(t, "PUT "+key, "v").is(204).etag()
	for _, c := range [][]string{
		{"PUT " + key + "2", "If-None-Match: *"},
		{"PUT " + key + "2", "If-None-Match: *", newKey()},
		{"PUT " + key + "2", `If-Match: ""`},
		{"PUT " + key, "If-Match: " + etag},
		{"PUT " + key, ifExists},
		{"DELETE " + key, "If-Match: " + etag},
		{"DELETE " + key, ifExists, newKey()},
		{"PATCH " + key + "?ttl=1h"},
		{"PATCH " + key + "?expiry=never"},
	} {
		send(t, c[0], "", c[1:]...).is(400, advice, `"maybe_applied":false`)
	}
	// Enough new keys for bundles.
	items := `{"key":"k","value":"new","if_exists":true}`
	for i := range 64 {
		items += fmt.Sprintf(`,{"key":"new%d","value":"v","if_absent":true}`, i)
	}
	equal(t, "refused puts", strings.Count(send(t, "POST "+bucket+"/batch/put", `{"items":[`+items+`]}`).is(200).body, advice), 65)
	send(t, "POST "+bucket+"/batch/delete", `{"items":[{"key":"k","if_exists":true}]}`).is(200, advice)

	// The context of a read that found nothing is no condition, and deletes nothing.
	send(t, "DELETE "+key+"2", "", `Ringd-Context: ""`).is(204)
	send(t, "DELETE "+key, "", `Ringd-Context: ""`).is(412)
	send(t, "GET "+key, "").isExactly(200, "v").has("ETag", etag)
	send(t, "GET "+bucket+"/count", "").is(200, `"keys":1,`)
}

func TestARetryWithAnIdempotencyKeyHasNoEffect(t *testing.T) {
	key, id := freshKey(), newKey()
	send(t, "PUT "+key, "old", id).is(204)
	send(t, "PUT "+key, "new").is(204)
	send(t, "PUT "+key, "old", id).is(204)
	send(t, "GET "+key, "").isExactly(200, "new")
}

func TestExpiry(t *testing.T) {
	key := freshStrictKey()
	send(t, "PATCH "+key+"?ttl=1h", "").is(404)
	old := send(t, "PUT "+key+"?ttl=2d", "v").is(204).etag()
	expiry, err := time.Parse(time.RFC3339, send(t, "GET "+key, "").is(200).header.Get("Ringd-Expiry"))
	if err != nil || (time.Until(expiry)-48*time.Hour).Abs() > time.Hour {
		t.Errorf("the expiry is %v, %v", expiry, err)
	}
	send(t, "PATCH "+key+"?expiry=2100-01-01T01:00:00+01:00", "").is(204).has("Ringd-Expiry", "2100-01-01T00:00:00.000Z")
	send(t, "GET "+key, "").isExactly(200, "v").has("Ringd-Expiry", "2100-01-01T00:00:00.000Z")
	send(t, "PATCH "+key+"?expiry=never", "", "If-Match: "+old).is(412)
	send(t, "PATCH "+key+"?expiry=never", "").is(204)
	send(t, "GET "+key, "").isExactly(200, "v").has("Ringd-Expiry", "")
	send(t, "PUT "+key+"?expiry=1970-01-01T00:00:00Z", "gone").is(204)
	send(t, "GET "+key, "").is(404)
}

func TestOddKeysAreTheSameAsOverGRPC(t *testing.T) {
	name := fresh() + "/ \xff%"
	bucket, keys := grpc.Bucket(name), "/v1/buckets/"+url.PathEscape(name)+"/keys/"
	asSent := map[string]string{
		"a/b": "a/b", "a//b": "a//b", "/a": "/a", "a/": "a/", "a/./b": "a/./b", "a/../b": "a/../b", "..": "..", ".": ".", "a+b": "a+b",
		"a%252Fb": "a%2Fb", "x%2Fy": "x/y", "100%25": "100%", "a%20b": "a b", "%3F%23;": "?#;", "keys/changes": "keys/changes",
		"%E2%82%AC": "€", "ключ%2F鍵": "ключ/鍵", "%ff%00%0A": "\xff\x00\n", "\xfe\"": "\xfe\"",
	}
	var want []string
	for path, key := range asSent {
		send(t, "PUT "+keys+path, key).is(204)
		got, err := bucket.Get(t.Context(), key)
		if err != nil || string(got.Siblings[0].Value) != key {
			t.Fatalf("%q, written as %q: got %+v, %v", key, path, got, err)
		}
		// The context of one protocol serves the other.
		send(t, "PUT "+keys+url.PathEscape(key), "2", "Ringd-Context: "+base64.StdEncoding.EncodeToString(got.Context)).is(204).has("Ringd-Siblings", "1")
		_, err = bucket.Put(t.Context(), key, []byte(path), client.Overwrite())
		must(t, err)
		send(t, "GET "+keys+path, "").isExactly(200, path)
		want = append(want, key)
	}
	slices.Sort(want)
	equal(t, "the listing", list(t, strings.TrimSuffix(keys, "/")).names, want)
	// Without an encoded slash, net/http decodes the path by itself.
	plain := fresh()
	send(t, "PUT /v1/buckets/"+plain+"/keys/%2541", "v").is(204)
	_, err := grpc.Bucket(plain).Get(t.Context(), "%41")
	must(t, err)
}

func TestMetadataOfAnyTextSurvivesHeaders(t *testing.T) {
	name := fresh()
	metadata := map[string]string{"Mixed Case": " a\r\nSet-Cookie: b ", "mixed case": "€&=", "empty": ""}
	_, err := grpc.Bucket(name).Put(t.Context(), "k", []byte("v"), client.Metadata(metadata), client.ContentType("text/html\r\nSet-Cookie: c"))
	must(t, err)
	got := send(t, "GET /v1/buckets/"+name+"/keys/k", "").isExactly(200, "v").has("Set-Cookie", "").has("Content-Type", "application/octet-stream")
	send(t, "PUT /v1/buckets/"+name+"/keys/copy", "v", "Ringd-Metadata: "+got.header.Get("Ringd-Metadata")).is(204)
	copied, err := grpc.Bucket(name).Get(t.Context(), "copy")
	must(t, err)
	equal(t, "the metadata", copied.Siblings[0].Metadata, metadata)
}

func TestBatches(t *testing.T) {
	bucket := "/v1/buckets/" + fresh()
	first := send(t, "PUT "+bucket+"/keys/a", "old").is(204).etag()
	send(t, "PUT "+bucket+"/keys/b", "old").is(204)
	send(t, "PUT "+bucket+"/keys/c", "old").is(204)
	send(t, "PUT "+bucket+"/keys/d", "old").is(204)
	put := send(t, "POST "+bucket+"/batch/put?w=1", fmt.Sprintf(`{"items": [
		{"key": "a", "value": "matched", "context": %s},
		{"key": "b", "value": "no", "if_absent": true},
		{"key": "c", "value": "replaced", "content_type": "text/plain", "metadata": {"m": "1"}, "expiry": "2100-01-01T00:00:00Z"},
		{"key": "d", "value": "beside", "context": ""},
		{"key_b64": "/w==", "value_b64": "AA==", "ttl": "1h"},
		{"key": "\ud83d\ude00\\ud83d", "value": ""},
		{"key": "", "value": "no"}]}`, first)).is(200, `"sibling_count":2`)
	for i, want := range []string{1: "usage", 6: "usage"} {
		if want != "" {
			equal(t, "the error of an item", put.field("results", i, "error", "code"), want)
		} else if put.field("results", i, "context") == "" {
			t.Errorf("item %d has no context: %s", i, put.body)
		}
	}
	send(t, "GET "+bucket+"/keys/"+url.PathEscape(`😀\ud83d`), "").isExactly(200, "")
	got := send(t, "POST "+bucket+"/batch/get", `{"items": [{"key": "a"}, {"key": "b"}, {"key": "c"}, {"key_b64": "/w=="}, {"key": "none"}, {}]}`)
	got.is(200, `{"found":false,"context":"","siblings":[]}`, `"content_type":"text/plain","metadata":{"m":"1"}`, `"expiry":"2100-`)
	for i, want := range []string{"matched", "old", "replaced"} {
		equal(t, "a value", got.field("results", i, "siblings", 0, "value"), want)
	}
	equal(t, "a binary value", got.field("results", 3, "siblings", 0, "value_b64"), "AA==")
	equal(t, "the error of an item", got.field("results", 5, "error", "field"), "key")
}
