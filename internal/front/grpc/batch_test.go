package grpc

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// batchesOf returns a batch of gets and a batch of puts, with one request for each bucket type.
func batchesOf(bucketTypes ...string) (*ringdv1.BatchGetRequest, *ringdv1.BatchPutRequest) {
	text := ""
	for i, name := range bucketTypes {
		text += fmt.Sprintf(`requests{key{bucket_type:%q bucket:"b" key:"%d"}}`, name, i)
	}
	return message[ringdv1.BatchGetRequest](text), message[ringdv1.BatchPutRequest](text)
}

// Each request of a batch is admitted, carried out and answered by itself, eachParallel at a time.
func TestBatchResultsMatchRequests(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.latency = time.Second
		for n, rounds := range map[int]time.Duration{0: 0, 1: 1, eachParallel: 1, eachParallel + 1: 2} {
			f.calls, f.admitted = nil, nil
			gets, puts := batchesOf(slices.Repeat([]string{"set", "default"}, n)...) // KV refuses sets
			began := time.Now()
			read, written := must(f.kv.BatchGet(f.ctx, gets)).Results, must(f.kv.BatchPut(f.ctx, puts)).Results
			equal(t, "time", time.Since(began), 2*rounds*f.latency)
			equal(t, "calls", len(f.calls), 2*n)
			equal(t, "admissions of sets", strings.Count(fmt.Sprint(f.admitted), "set"), 2*n)
			for i := 0; i < 2*n; i += 2 {
				equal(t, "refused fields", read[i].Error.GetField()+" "+written[i].Error.GetField(), "key key")
				k := replica.Key{Type: "default", Bucket: "b", Key: fmt.Sprint(i + 1)}
				wantMessage(t, read[i+1], "response{"+f.sealed(k, causal.Context{Seen: storedContext.Seen, Absent: true})+"}")
				wantMessage(t, written[i+1], "response{"+f.sealed(k, storedContext)+"}")
			}
		}
	})
}

// A batch above batch_max or batch_bytes_max is refused as a whole.
func TestBatchLimits(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		gets, puts := batchesOf("", "", "")
		size := proto.Size(gets)
		for limits, field := range map[[2]int]string{{3, size}: "", {2, size}: "requests", {3, size - 1}: "requests"} {
			f.calls, f.state.Settings.BatchMax, f.state.Settings.BatchBytesMax = nil, limits[0], limits[1]
			_, err := f.kv.BatchGet(f.ctx, gets)
			equal(t, "gets", detailOf(err).GetField(), field)
			_, err = f.kv.BatchPut(f.ctx, puts)
			equal(t, "puts", detailOf(err).GetField(), field)
			equal(t, "carried out", len(f.calls) > 0, field == "")
		}
	})
}

// A full response tells the client to ask again for the other keys. It has at least one key, however large,
// so that the client makes progress.
func TestFullBatchResponse(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.result.Object, f.latency = objectOf(causal.Sibling{Value: oneMiB}), time.Second
		size := proto.Size(f.ask(requestFor("get", "", "")).GetGet())
		gets, _ := batchesOf(make([]string, 4*eachParallel)...)
		for limit, want := range map[int]int{size / 2: 1, 3 * size: 3} {
			f.calls, f.state.Settings.BatchBytesMax = nil, limit
			answered := 0
			for _, r := range must(f.kv.BatchGet(f.ctx, gets)).Results {
				if r.Error == nil && r.Response.GetFound() {
					answered++
				} else if r.Response != nil || codes.Code(r.Error.GetCode()) != codes.ResourceExhausted {
					t.Fatalf("a key that does not fit has the error %v", r.Error)
				}
			}
			equal(t, "answered keys", answered, want)
			equal(t, "reading stopped when the response was full", len(f.calls) < eachParallel+want, true)
		}
	})
}
