package http_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"
)

func TestBadInputIsNamed(t *testing.T) {
	bucket := "/v1/buckets/" + fresh()
	key, set := bucket+"/keys/k", "/v1/types/sets/buckets/b/datatypes/k"
	for _, c := range []struct {
		request, body, header string
		status                int
		says                  string
	}{
		{"GET /v1/bucket/b/keys/k", "", "", 404, "/v1/buckets/BUCKET/keys/KEY"},
		{"PUT /./v1/buckets/b/keys/a//b", "", "", 404, "no route"},
		{"GET /v1/types//buckets/b/keys/k", "", "", 404, "no route"},
		{"GET /v1/types/fed/buckets//changes", "", "", 404, "no route"},
		{"GET /v1/types/fed/status", "", "", 404, "no route"},
		{"GET /v1/types/none/buckets/b/keys/k", "", "", 404, `\"none\"`},
		{"GET /v1/types/none/buckets/b/keys", "", "", 404, `\"none\"`},
		{"GET /v1/types/%ff/buckets/b/keys/k", "", "", 400, "UTF-8"},
		{"POST " + key, "v", "", 405, "GET, PUT, DELETE"},
		{"PUT " + bucket + "/keys/", "v", "", 400, "key: is empty"},
		{"PUT " + key + strings.Repeat("k", 1024), "v", "", 400, "key_bytes_max"},
		{"PUT " + key + "%", "v", "", 400, "%25"},
		{"PUT " + key + " k", "v", "", 400, "%20"},
		{"PUT " + key, "v", "X-Long: " + strings.Repeat("x", 40<<10), 431, "too large"},
		{"PUT " + key + "?tll=1h", "v", "", 400, `parameter \"tll\" is not supported by this route, which takes w, pw, dw, sloppy, timeout, delivery, ttl, expiry`},
		{"PUT " + key + "?ttl=1h&ttl=2h", "v", "", 400, "ttl: is given 2 times"},
		{"PUT " + key + "?ttl=1h;w=1", "v", "", 400, "semicolon"},
		{"PUT " + key + "?ttl=60", "v", "", 400, `ttl: is \"60\"`},
		{"PUT " + key + "?ttl=0", "v", "", 400, "above 0"},
		{"POST " + bucket + "/batch/put", `{"items":[{"key":"k","value":"v","ttl":"0s"}]}`, "", 400, "above 0"},
		{"PUT " + key + "?ttl=-1h", "v", "", 400, "ttl"},
		{"PUT " + key + "?expiry=tomorrow", "v", "", 400, "expiry"},
		{"PUT " + key + "?w=many", "v", "", 400, "quorum"},
		{"PUT " + key + "?w=7", "v", "", 400, `"field":"w"`},
		{"PUT " + key + "?sloppy", "v", "", 400, "true or false"},
		{"PUT " + key + "?delivery=exactly-once", "v", "", 400, "Idempotency-Key"},
		{"PATCH " + key + "?ttl=1h&delivery=at-least-once", "", "Idempotency-Key: k", 400, "leave it out"},
		{"PUT " + key, "v", `Idempotency-Key: ""`, 400, "random UUID"},
		{"PUT " + key, "v", "Idempotency-Key: " + strings.Repeat("k", 256), 400, "255 bytes"},
		{"PUT " + key, "v", "Ringd-Meta-By: phone", 400, "Ringd-Metadata"},
		{"PUT " + key, "v", "Ringd-Metadata: by=%ff", 400, "UTF-8"},
		{"PUT " + key, "v", "Ringd-Metadata: by=" + strings.Repeat("x", 9000), 400, "metadata_bytes_max"},
		{"PUT " + key, "v", "Content-Type: \xff", 400, "UTF-8"},
		{"PUT " + key, "v", "Content-Encoding: br", 415, "Content-Encoding"},
		{"PUT " + key, "no gzip at all", "Content-Encoding: gzip", 400, "gzip"},
		{"PUT " + key, "v", "Content-Range: bytes 0-0/2", 400, "Content-Range"},
		{"PUT " + key, "v", "Ringd-Context: AAAA", 400, "context"},
		{"PUT " + key, "v", "If-Match: *, *", 400, "If-Match"},
		{"PUT " + key, "v", `If-None-Match: "AAAA"`, 400, "If-None-Match"},
		{"PUT " + key, "v", "If-Unmodified-Since: Thu, 01 Jan 1970 00:00:00 GMT", 400, "If-Unmodified-Since"},
		{"PATCH " + key, "ttl=1h", "", 415, "query parameter"},
		{"GET " + bucket + "/keys?cursor=AAAA", "", "", 400, "cursor"},
		{"POST " + bucket + "/batch/put", "", "", 400, "empty"},
		{"POST " + bucket + "/batch/put", "items=1", "", 400, "not JSON at byte 1"},
		{"POST " + bucket + "/batch/put", `{"items":[]} {}`, "", 400, "trailing data"},
		{"POST " + bucket + "/batch/put", `{"items":[{"key":"k","value":"v"},{"key":"l"}]}`, "", 400, "items[1]: value: is missing"},
		{"POST " + bucket + "/batch/put", `{"items":[{"key":"k","value_b64":{}}]}`, "", 400, "items.value_b64: is a JSON object: use the type string"},
		{"POST " + bucket + "/batch/put", `{"items":[{"key":"k","value":"v","tll":"1h"}]}`, "", 400, `unknown field \"tll\"`},
		{"POST " + bucket + "/batch/put", `{"items":[{"key":"k","value":"v","if_match":true}]}`, "", 400, "needs the context"},
		{"POST " + bucket + "/batch/put", `{"items":[{"key":"\ud800","value":"v"}]}`, "", 400, "surrogate"},
		{"POST " + bucket + "/batch/put", "{\"items\":[{\"key\":\"\xff\",\"value\":\"v\"}]}", "", 400, "UTF-8"},
		{"POST " + bucket + "/batch/put", `{"items":[` + strings.Repeat(`{"key":"k","value":""},`, 1000) + `{"key":"k","value":""}]}`, "", 400, "batch_max"},
		{"POST " + bucket + "/batch/get", `{"items":[` + strings.Repeat("{},", 50_000) + "{}]}", "", 400, "JSON values"},
		{"POST " + set, `{"changes":[{"add":"a","remove":"b"}]}`, "", 400, "exactly one"},
		{"POST " + set, `{"changes":[{"add":"a","add_b64":"YQ=="}]}`, "", 400, "one of the two"},
		{"POST " + set, `{"changes":[{"increment":1}]}`, "", 400, "set"},
		{"GET " + set + "?field=list:a", "", "", 400, "KIND:NAME"},
		{"POST " + bucket + "/locks/k", "", "", 400, "strict"},
		{"POST /v1/services/tally/where/partitions/last", "", "", 400, "partition"},
		{"GET " + bucket + "/changes", "", "", 412, "no change feed"},
		{"GET /v1/types/fed/changes", "", "Last-Event-ID: p1.AA", 400, "Last-Event-Id"},
	} {
		t.Run("", func(t *testing.T) {
			got := send(t, c.request, c.body, strings.FieldsFunc(c.header, func(r rune) bool { return r == '\n' })...)
			got.is(c.status, c.says, `"maybe_applied":false`).has("Content-Type", "application/json").has("ETag", "")
		})
	}
	send(t, "GET "+bucket+"/keys", "").isExactly(200, `{"end":true}`)
}

// dial returns a connection to the member that ends with the test.
func dial(t *testing.T) *net.TCPConn {
	t.Helper()
	conn, err := net.Dial("tcp", address)
	must(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	must(t, conn.SetDeadline(time.Now().Add(2*time.Minute)))
	return conn.(*net.TCPConn)
}

func readReply(t *testing.T, from io.Reader) reply {
	t.Helper()
	response, err := http.ReadResponse(bufio.NewReader(from), nil)
	must(t, err)
	body, err := io.ReadAll(response.Body)
	must(t, err)
	return reply{t, "a request", response.StatusCode, response.Header, string(body)}
}

func TestBodiesAtAndAboveTheLimit(t *testing.T) {
	const most = 1 << 20
	key := freshKey()
	put := func(framing, body string) reply {
		conn := dial(t)
		// Like Python's urllib, this client reads nothing until it has sent everything.
		_, err := fmt.Fprintf(conn, "PUT %s HTTP/1.1\r\nHost: localhost\r\n%s\r\n\r\n%s", key, framing, body)
		must(t, err)
		return readReply(t, conn)
	}
	sized := func(n int) reply { return put(fmt.Sprint("Content-Length: ", n), strings.Repeat("s", n)) }
	chunked := func(n int) reply {
		return put("Transfer-Encoding: chunked", fmt.Sprintf("1\r\nc\r\n%x\r\n%s\r\n0\r\n\r\n", n-1, strings.Repeat("c", n-1)))
	}
	sized(most).is(204)
	chunked(most).is(204)
	for _, n := range []int{most + 1, 16 * most} {
		sized(n).is(413, "value_bytes_max")
		chunked(n).is(413, "value_bytes_max")
	}
	put("Content-Length: 9000000000000\r\nExpect: 100-continue", "").is(413, "value_bytes_max")

	cut := dial(t)
	fmt.Fprintf(cut, "PUT %s HTTP/1.1\r\nHost: localhost\r\nContent-Length: 9\r\n\r\nhalf", key)
	must(t, cut.CloseWrite())
	readReply(t, cut).is(400, "after 4 bytes")
	send(t, "GET "+key, "").isExactly(200, strings.Repeat("c", most))
}

// A value may end in the text with which net/http refuses a malformed request, and that text may be a write of its own.
func TestAValueIsNotTakenForARefusal(t *testing.T) {
	key := freshKey()
	value := strings.Repeat("x", 64<<10) + "HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: close\r\n\r\n400 Bad Request"
	send(t, "PUT "+key, value).is(204)
	send(t, "GET "+key, "").isExactly(200, value)
}

func TestAForeignPageCanNeitherReadNorWrite(t *testing.T) {
	key := freshKey()
	send(t, "PUT "+key, "<script>secret</script>", "Content-Type: text/html").is(204)
	for _, headers := range [][]string{
		{"Origin: http://other.example"},
		{"Origin: null"},
		{"Origin: http://127.0.0.1:1"},
		{"Sec-Fetch-Site: cross-site"},
		{"Sec-Fetch-Site: same-site"},
		{"Sec-Fetch-Site: same-origin", "Sec-Fetch-Dest: script"},
		{"Host: rebound.example:7602", "Origin: http://rebound.example:7602"},
		{"Host: localhost.rebound.example"},
	} {
		for _, method := range []string{"GET ", "PUT ", "DELETE "} {
			send(t, method+key, "", headers...).is(403, `"code":"denied"`).has("Access-Control-Allow-Origin", "")
		}
	}
	for _, headers := range [][]string{
		{"Origin: http://" + address},
		{"Sec-Fetch-Site: none", "Sec-Fetch-Dest: document"},
		{"Sec-Fetch-Site: same-origin", "Sec-Fetch-Dest: empty", "Host: localhost:9000"},
	} {
		send(t, "GET "+key, "", headers...).is(200, "secret").has("Content-Type", "text/html").
			has("Content-Security-Policy", "sandbox; default-src 'none'; frame-ancestors 'none'").
			has("X-Content-Type-Options", "nosniff").has("Cross-Origin-Resource-Policy", "same-origin").has("Cache-Control", "no-store")
	}
	send(t, "PUT "+key, "v", "Content-Type: Multipart/x-mixed-replace; boundary=b").is(204)
	send(t, "GET "+key, "").has("Content-Disposition", "attachment")
}
