//go:build nightly

package everything

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"regexp"
	"strconv"
	"strings"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/format/position"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// The bucket types whose costs are counted.
const agePlain, ageStrict, ageFeed, ageEverywhere = "age-plain", "age-strict", "age-feed", "age-everywhere"

func (w *world) createAgeTypes() {
	w.agree("bucket-type", "create", agePlain)
	w.agree("bucket-type", "create", ageStrict, "--strict")
	w.agree("bucket-type", "create", ageFeed, "--feed")
	w.agree("bucket-type", "create", ageEverywhere, "--n", "all", "--r", "1")
}

// ageCost is something that must not grow with a cluster's age.
type ageCost struct {
	name string
	// factorMax is how many times the young cluster's count the old one may have.
	factorMax float64
	// count uses only buckets of the given name.
	count func(w *world, bucket string) float64
}

var ageCosts = []ageCost{
	{"bytes between members for a get", 1.2, peerBytesOf(agePlain, func(ctx context.Context, b *client.Bucket, key string) error {
		_, err := b.Get(ctx, key)
		return err
	})},
	{"bytes between members for a put", 1.2, peerBytesOf(agePlain, overwrite)},
	{"bytes between members for a strict put", 1.2, peerBytesOf(ageStrict, overwrite)},
	{"memory of an idle feed reader over HTTP", 1.5, readerBytesOf((*world).followOverHTTP)},
	{"memory of an idle feed reader over gRPC", 1.5, readerBytesOf((*world).followOverGRPC)},
}

func overwrite(ctx context.Context, b *client.Bucket, key string) error {
	_, err := b.Put(ctx, key, make([]byte, 100), client.Overwrite())
	return err
}

// countAgeCosts returns the count of each of ageCosts.
func (w *world) countAgeCosts(bucket string) (counts []float64) {
	// Anti-entropy sends whole seen vectors, and would count for whichever requests run at the time.
	w.agree("settings", "set", "anti_entropy_every", "0")
	for _, c := range ageCosts {
		count := c.count(w, bucket)
		w.t.Logf("%s: %s: %.0f", bucket, c.name, count)
		counts = append(counts, count)
	}
	w.agree("settings", "set", "anti_entropy_every", "1m")
	return counts
}

func (w *world) compareAgeCosts(young, old []float64) {
	for i, c := range ageCosts {
		report := w.t.Logf
		if young[i] <= 0 || old[i] > c.factorMax*young[i] {
			report = w.t.Errorf
		}
		report("%s: young %.0f, old %.0f: %.2f times, of at most %v", c.name, young[i], old[i], old[i]/young[i], c.factorMax)
	}
}

// peerBytesOf counts the bytes between members for one request about an existing key. It takes the cheapest of some
// rounds, because timers and hedged reads add bytes while the machine is slow.
func peerBytesOf(bucketType string, request func(context.Context, *client.Bucket, string) error) func(*world, string) float64 {
	const keys, rounds = 200, 3
	return func(w *world, bucket string) float64 {
		b := w.admin.BucketType(bucketType).Bucket(bucket)
		forEachKey := func(do func(context.Context, *client.Bucket, string) error) {
			for i := range keys {
				wait.For(w.t, "a request to succeed", func(ctx context.Context) error { return do(ctx, b, fmt.Sprint(i)) })
			}
		}
		forEachKey(overwrite)
		w.agree("repair")
		least := math.Inf(1)
		for range rounds {
			before := w.peerBytes()
			forEachKey(request)
			least = min(least, w.peerBytes()-before)
		}
		return least / keys
	}
}

func (w *world) adminWeb() *http.Client {
	web, err := w.webClient("admin")
	w.must(err)
	return web
}

func (w *world) peerBytes() float64 {
	all, err := w.scrape(w.t.Context(), w.adminWeb())
	w.must(err)
	counted := newTally()
	counted.addMetrics(nil, all)
	return counted.counts[peerBytes]
}

// A followFunc opens a stream of a bucket's changes at the first member, and returns its position once it has caught up.
// The stream resumes from the given position, if there is one, and stays open until ctx ends.
type followFunc func(w *world, ctx context.Context, bucket, from string) (string, error)

// readerBytesOf counts the heap that one more resumed, idle reader takes at its member.
func readerBytesOf(follow followFunc) func(*world, string) float64 {
	const first, more = 5, 100
	return func(w *world, bucket string) float64 {
		ctx, cancel := context.WithCancel(w.t.Context())
		defer cancel()
		var at string
		open := func(readers int) {
			for i := range readers {
				// The writes make the readers' positions differ.
				wait.For(w.t, "a write", func(ctx context.Context) error {
					return overwrite(ctx, w.admin.BucketType(ageFeed).Bucket("other"), fmt.Sprint(i))
				})
				var err error
				at, err = follow(w, ctx, bucket, at)
				w.must(err)
			}
		}
		open(first)
		before := w.liveHeap()
		open(more)
		each := (w.liveHeap() - before) / more
		cancel()
		wait.For(w.t, "the readers to end", func(ctx context.Context) error {
			all, err := w.scrape(ctx, w.adminWeb())
			return errors.Join(err, same("the readers", all["ringd_feed_readers"], 0))
		})
		return each
	}
}

var heapAlloc = regexp.MustCompile(`# HeapAlloc = (\d+)`)

// liveHeap returns the least heap that the first member has after some garbage collections. Pools need two to empty.
func (w *world) liveHeap() float64 {
	least := math.Inf(1)
	for range 4 {
		profile, err := webRequest{url: "https://" + w.Members[0].At.HTTP + "/debug/pprof/heap?gc=1&debug=1"}.send(w.t.Context(), w.adminWeb())
		w.must(err)
		bytes, err := strconv.ParseFloat(heapAlloc.FindStringSubmatch(profile)[1], 64)
		w.must(err)
		least = min(least, bytes)
	}
	return least
}

func (w *world) followOverHTTP(ctx context.Context, bucket, from string) (string, error) {
	url := "https://" + w.Members[0].At.HTTP + "/v1/types/" + ageFeed + "/buckets/" + bucket + "/changes"
	events, err := resumeRequest(url, from).open(ctx, w.adminWeb())
	if err != nil {
		return "", err
	}
	id, _, err := readUntilCaughtUp(events)
	go io.Copy(io.Discard, events) // it ends with ctx
	return id, err
}

// resumeRequest returns the request with which a browser follows a feed, after the event with the given id if there is one.
func resumeRequest(url, id string) webRequest {
	r := webRequest{url: url}
	if id != "" {
		r.header = http.Header{"Last-Event-Id": {id}}
	}
	return r
}

// readUntilCaughtUp returns the id of the first event that says caught_up, and the number of changes before it.
func readUntilCaughtUp(events io.Reader) (id string, changes int, _ error) {
	for lines := bufio.NewReader(events); ; {
		line, err := lines.ReadString('\n')
		line = strings.TrimSpace(line)
		switch {
		case err != nil:
			return "", 0, err
		case line == "event: error":
			why, _ := lines.ReadString('\n')
			return "", 0, errors.New(why)
		case line == "event: change":
			changes++
		case strings.HasPrefix(line, "id: "):
			id = strings.TrimPrefix(line, "id: ")
		case line == `data: {"caught_up":true}`:
			return id, changes, nil
		}
	}
}

func (w *world) followOverGRPC(ctx context.Context, bucket, from string) (string, error) {
	at, _ := position.Parse(from) // an empty text is the start
	stream, err := ringdv1.NewFeedsClient(proctest.Conn(w.t, w.Members[0])).Changes(ctx,
		&ringdv1.ChangesRequest{BucketType: ageFeed, Bucket: []byte(bucket), Positions: at})
	if err != nil {
		return "", err
	}
	for {
		batch, err := stream.Recv()
		if err != nil {
			return "", err
		}
		at = position.Merge(at, batch.Positions)
		if batch.CaughtUp {
			return position.Format(at), nil
		}
	}
}
