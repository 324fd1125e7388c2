package http_test

import (
	"bytes"
	"compress/gzip"
	"crypto/rand"
	"fmt"
	"io"
	"strconv"
	"strings"
	"testing"
)

// With this header, Go's client leaves the answer as it has come.
const acceptGzip = "Accept-Encoding: gzip"

func packed(t *testing.T, plain string) string {
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	_, err := io.WriteString(w, plain)
	must(t, err)
	must(t, w.Close())
	return out.String()
}

func (r reply) unpacked() string {
	r.t.Helper()
	from, err := gzip.NewReader(strings.NewReader(r.has("Content-Encoding", "gzip").has("Vary", "Accept-Encoding").body))
	must(r.t, err)
	plain, err := io.ReadAll(from)
	must(r.t, err)
	return string(plain)
}

func TestLargeAnswersAreCompressedForClientsThatAsk(t *testing.T) {
	key, value := "/v1/buckets/"+fresh()+"/keys/k", strings.Repeat("milk and eggs, ", 10_000)
	etag := send(t, "PUT "+key, value).is(204).etag()
	for accepts, wants := range map[string]bool{
		"gzip": true, "br, GZIP ; q=0.5": true, "*": true, "identity;q=0.1, gzip;q=0.2": true,
		"identity": false, "br": false, "gzip;q=0": false, "gzip;q=0.000, *": false, "*;q=0": false, "gzip;q=0.5, identity": false, "gzip;q=much": false,
	} {
		got := send(t, "GET "+key, "", "Accept-Encoding: "+accepts).is(200).has("ETag", etag).has("Vary", "Accept-Encoding")
		got.has("Content-Length", strconv.Itoa(len(got.body)))
		if wants {
			equal(t, accepts+": it is far smaller", len(got.body) < len(value)/10, true)
			got.body = got.unpacked()
		}
		equal(t, accepts, got.body, value)
	}
	send(t, "HEAD "+key, "", acceptGzip).is(200).has("Content-Length", strconv.Itoa(len(value))).has("Content-Encoding", "").has("Vary", "Accept-Encoding")
	send(t, "GET "+key, "", acceptGzip, "If-None-Match: "+etag).is(304).has("Content-Encoding", "")

	send(t, "PUT "+key, value[:16<<10], "Ringd-Context: "+etag).is(204)
	send(t, "GET "+key, "", acceptGzip).isExactly(200, value[:16<<10]).has("Vary", "")

	noise := make([]byte, 100<<10)
	rand.Read(noise)
	send(t, "PUT "+key, string(noise)).is(204)
	equal(t, "a value that does not shrink", send(t, "GET "+key, "", acceptGzip).has("Content-Encoding", "").body, string(noise))
}

func TestLongListingsAreCompressed(t *testing.T) {
	bucket := "/v1/buckets/" + fresh()
	send(t, "PUT "+bucket+"/keys/first", "").is(204)
	send(t, "GET "+bucket+"/keys", "", acceptGzip).is(200, `{"end":true}`).has("Content-Encoding", "")
	for i := range 20 {
		send(t, fmt.Sprintf("PUT %s/keys/%0300d", bucket, i), "").is(204)
	}
	send(t, "DELETE "+bucket+"/keys/first", "").is(204)
	equal(t, "the listing", send(t, "GET "+bucket+"/keys", "", acceptGzip).unpacked(), send(t, "GET "+bucket+"/keys", "", "Accept-Encoding: identity").body)
}

func TestABodyMayBeCompressed(t *testing.T) {
	const isGzip = "Content-Encoding: gzip"
	key, largest := "/v1/buckets/"+fresh()+"/keys/k", strings.Repeat("x", 1<<20)
	send(t, "PUT "+key, packed(t, largest), isGzip).is(204)
	send(t, "PUT "+key, packed(t, largest+"x"), isGzip).is(413, "value_bytes_max")
	small := packed(t, "milk")
	send(t, "PUT "+key, small[:len(small)-1], isGzip).is(400, "body")
	send(t, "PUT "+key, small[:len(small)-8]+"checksum", isGzip).is(400, "checksum")
	send(t, "GET "+key, "").isExactly(200, largest)
}
