package http_test

import (
	"bufio"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/wait"
)

var (
	changedRequests = flag.Int("ringd.requests", 1000, "how many requests TestChangedRequests sends")
	seed            = flag.Uint64("ringd.seed", 1, "the seed of TestChangedRequests")
	slowClients     = flag.Int("ringd.slow", 160, "how many clients TestSlowClients has")
)

// heapBytes returns the memory that is in use, by the member and by the test.
func heapBytes() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc + m.StackInuse)
}

// rawRequest is a request in the parts that are changed.
type rawRequest struct{ line, headers, body string }

func (r rawRequest) String() string {
	return fmt.Sprintf("%s HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n%s\r\n\r\n%s", r.line, len(r.body), r.headers, r.body)
}

// validRequests returns a request for each route. All of them use the given bucket.
func validRequests(t *testing.T, bucket string) []rawRequest {
	const accept = "Accept: */*"
	in := func(bucketType string) string { return " /v1/types/" + bucketType + "/buckets/" + bucket }
	plain := " /v1/buckets/" + bucket
	context := send(t, "PUT"+plain+"/keys/k", "v").is(204).etag()
	version := send(t, "PUT"+in("strict")+"/keys/v", "v").is(204).etag()
	position, _ := eventsOf(t, begin(t, "GET"+in("fed")+"/changes?from=now", "")).next("position")
	return []rawRequest{
		{"GET" + plain + "/keys/k?r=1&sloppy=true&timeout=9s", "If-None-Match: " + context, ""},
		{"HEAD" + plain + "/keys/a%2Fb", "Origin: http://localhost", ""},
		{"PUT" + plain + "/keys/a%2Fb?ttl=1h30m&w=quorum", "Content-Type: text/plain\r\nRingd-Metadata: by=phone&n=%E2%82%AC", "value"},
		{"PUT" + in("strict") + "/keys/v?expiry=2100-01-01T00:00:00Z", "If-Match: " + version + "\r\n" + newKey(), "value"},
		{"PUT" + in("strict") + "/keys/k", "If-None-Match: *", "value"},
		{"PATCH" + in("strict") + "/keys/v?ttl=1d", accept, ""},
		{"DELETE" + plain + "/keys/k?delivery=at-most-once", "Ringd-Context: " + context, ""},
		{"POST" + plain + "/batch/get", accept, `{"items":[{"key":"k\u00e9"},{"key_b64":"/w=="}]}`},
		{"POST" + in("strict") + "/batch/put", accept, `{"items":[{"key":"\ud83d\ude00","value":"v","ttl":"1h","metadata":{"a":"b"}},{"key":"v","value_b64":"AA==","if_match":true,"context":` + version + `}]}`},
		{"GET" + in("fed") + "/keys?r=all", accept, ""},
		{"GET /v1/types/fed/buckets", accept, ""},
		{"GET" + in("maps") + "/datatypes/k?field=set:s&element=e&limit=10", accept, ""},
		{"POST" + in("maps") + "/datatypes/k", accept, `{"changes":[{"fields":[{"kind":"set","name":"s"}],"add":"e"},{"fields":[{"kind":"counter","name":"c"}],"increment":1}]}`},
		{"POST" + in("counters") + "/counters/k?by=-12", accept, ""},
		{"POST" + in("strict") + "/locks/l?ttl=10s&lease_id=0123456789abcdef", accept, "holder"},
		{"PUT" + in("strict") + "/locks/l?lease_id=0123456789abcdef&token=1", accept, ""},
		{"DELETE" + in("strict") + "/locks/l?lease_id=0123456789abcdef", accept, ""},
		{"GET" + in("strict") + "/locks/l", accept, ""},
		{"POST /v1/services/tally/add/keys/" + bucket + "?timeout=1m", accept, "1"},
		{"POST /v1/services/tally/where/partitions/3?timeout=1m", accept, "0"},
		{"GET" + in("fed") + "/changes?from=now", "Last-Event-ID: " + position, ""},
		{"POST" + in("fed") + "/changes", accept, position},
		{"GET /v1/status", accept, ""},
	}
}

// change replaces, inserts or removes up to three bytes.
func change(random *rand.Rand, text string) string {
	const meaningful = "%/?&=;:\"\\{}[],.-+ \r\n\x00\xff0129az"
	b := []byte(text)
	for range 1 + random.IntN(3) {
		at, c := random.IntN(len(b)+1), meaningful[random.IntN(len(meaningful))]
		if random.IntN(3) == 0 {
			c = byte(random.IntN(256))
		}
		switch how := random.IntN(3); {
		case how == 0 || at == len(b):
			b = slices.Insert(b, at, c)
		case how == 1:
			b[at] = c
		default:
			b = slices.Delete(b, at, at+1)
		}
	}
	return string(b)
}

// statusFor sends a request over a new connection, and checks that a refusal has a reason. With hangUp, it sends nothing more, so
// that the member does not wait for the rest. It then returns 0 if the member did not answer.
func statusFor(t *testing.T, request string, hangUp bool) int {
	conn, err := net.Dial("tcp", address)
	must(t, err)
	defer conn.Close()
	must(t, conn.(*net.TCPConn).SetLinger(0)) // or else closed connections would use up the ports
	must(t, conn.SetDeadline(time.Now().Add(time.Minute)))
	_, err = io.WriteString(conn, request)
	must(t, err)
	if hangUp {
		_ = conn.(*net.TCPConn).CloseWrite() // the member may have been faster
	}
	method, _, _ := strings.Cut(request, " ")
	response, err := http.ReadResponse(bufio.NewReader(conn), &http.Request{Method: method})
	if err != nil && hangUp {
		return 0
	} else if err != nil { // as after a panic
		t.Fatalf("%q: %v", request, err)
	}
	if response.StatusCode >= 400 && method != "HEAD" {
		body, _ := io.ReadAll(response.Body)
		reason := string(body) // the rest of the port answers in plain text
		if response.Header.Get("Content-Type") == "application/json" {
			reason = reply{t: t, body: reason}.field("error", "message")
		}
		if reason == "" || reason == "400 Bad Request" || response.StatusCode == 500 {
			t.Fatalf("%q: %s %s", request, response.Status, body)
		}
	}
	return response.StatusCode
}

// Requests made from valid ones by changing bytes get an answer, and leave the member and its data usable.
func TestChangedRequests(t *testing.T) {
	bucket, witness := fresh(), freshKey()
	valid, random := validRequests(t, bucket), rand.New(rand.NewPCG(*seed, 0))
	for _, r := range valid {
		if status := statusFor(t, r.String(), false); status >= 400 && status != 404 && status != 412 {
			t.Fatalf("%q is not valid: %d", r, status)
		}
	}
	before, statuses := heapBytes(), map[int]int{}
	for i := range *changedRequests {
		r := valid[random.IntN(len(valid))]
		if part := random.IntN(5); part == 4 {
			statuses[statusFor(t, change(random, r.String()), true)]++
		} else {
			changed := []*string{&r.line, &r.line, &r.headers, &r.body}[part]
			*changed = change(random, *changed)
			statuses[statusFor(t, r.String(), false)]++
		}
		if i%100 == 0 {
			send(t, "PUT "+witness, fmt.Sprint(i)).is(204)
			send(t, "GET "+witness, "").isExactly(200, fmt.Sprint(i))
		}
	}
	grown := heapBytes() - before
	t.Logf("%d requests with seed %d: statuses %v; memory grew by %d MiB", *changedRequests, *seed, statuses, grown>>20)
	if grown > 128<<20 || statuses[200] == 0 || statuses[204] == 0 || statuses[400] == 0 {
		t.Error("too much memory, or the requests did not get far")
	}
	for key, err := range grpc.Bucket(bucket).Keys(t.Context()) {
		must(t, err)
		if _, err := grpc.Bucket(bucket).Get(t.Context(), key); err != nil && send(t, "HEAD /v1/buckets/"+bucket+"/keys/"+url.PathEscape(key), "").status != 404 {
			t.Errorf("gRPC can't read %q: %v", key, err)
		}
	}
}

// Clients that send or read slowly take bounded memory, keep out nobody, and are dropped in the end.
func TestSlowClients(t *testing.T) {
	const (
		valueBytes = 1 << 20
		// The member has 32 MiB for large bodies, and as much for large answers. Encoding an answer takes more for a while.
		budgetBytes    = 128 << 20
		perClientBytes = 100 << 10
		// The member drops no client sooner.
		patience = 10 * time.Second
	)
	large, key, value := freshKey(), freshKey(), strings.Repeat("v", valueBytes)
	for _, first := range "abcdef" { // more than the kernel buffers
		send(t, "PUT "+large, string(first)+value[1:], `Ringd-Context: ""`).is(204)
	}
	before, slowest := heapBytes(), time.Duration(0)
	otherIsServed := func() {
		began := time.Now()
		send(t, "PUT "+key, "small").is(204)
		send(t, "GET "+key, "").isExactly(200, "small")
		_, err := grpc.Bucket("slow").Put(t.Context(), "k", []byte("small"), client.Overwrite())
		must(t, err)
		slowest = max(slowest, time.Since(began))
	}
	// stall lets a quarter of the clients send a text, and nothing more. It reports whether none was dropped meanwhile.
	stall := func(text string, each func(net.Conn)) (conns []net.Conn, together bool) {
		began := time.Now()
		for i := range *slowClients / 4 {
			conn := dial(t)
			must(t, conn.SetReadBuffer(4<<10))
			_, err := io.WriteString(conn, text)
			must(t, err)
			each(conn)
			if conns = append(conns, conn); i%10 == 0 {
				otherIsServed()
			}
		}
		otherIsServed()
		return conns, time.Since(began) < patience
	}

	reads := map[string]int{}
	readers, together := stall("GET "+large+" HTTP/1.1\r\nHost: localhost\r\n\r\n", func(conn net.Conn) {
		response, err := http.ReadResponse(bufio.NewReader(conn), nil)
		must(t, err)
		reads[fmt.Sprint(response.StatusCode, response.Header["Retry-After"])]++
	})
	if together && reads["429 [1]"] == 0 {
		t.Errorf("no large answer was refused: %v", reads)
	}
	put := fmt.Sprintf("PUT %s HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n", key, valueBytes)
	inHeaders, _ := stall(put[:30], func(net.Conn) {})
	trickling, _ := stall(put, func(conn net.Conn) {
		go func() { // One byte at a time does not keep a request alive.
			for range time.Tick(time.Second) {
				if _, err := conn.Write([]byte("v")); err != nil {
					return
				}
			}
		}()
	})
	almostDone, together := stall(put+value[1:], func(net.Conn) {})
	grown := heapBytes() - before
	if most := budgetBytes + int64(*slowClients)*perClientBytes; grown > most {
		t.Errorf("memory grew by %d MiB, and may grow by %d MiB", grown>>20, most>>20)
	}

	writes := map[int]int{}
	for _, conn := range slices.Concat(trickling, almostDone) {
		writes[readReply(t, conn).status]++
	}
	t.Logf("%d slow clients: memory grew by %d MiB; the other client's slowest round took %v; reads got %v, and writes %v", *slowClients, grown>>20, slowest, reads, writes)
	if writes[408]+writes[429] != len(trickling)+len(almostDone) || together && writes[429] == 0 {
		t.Errorf("each slow body has to end with 408 or 429, and some with 429: %v", writes)
	}
	for _, conn := range inHeaders {
		if _, err := io.Copy(io.Discard, conn); errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatal("a client that stalls in its headers is not dropped")
		}
	}
	for _, conn := range readers {
		_ = conn.Close()
	}
	wait.Until(t, "large requests are served again", func() bool {
		return send(t, "PUT "+key, value).status == 204 && send(t, "GET "+large, "").status == 300
	})
}
