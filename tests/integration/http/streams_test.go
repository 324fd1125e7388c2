package http_test

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
)

// listed is a whole listing.
type listed struct {
	names  []string // sorted
	cursor string   // the last one
	rest   []string // the names after that cursor, sorted
}

func list(t *testing.T, target string) (l listed) {
	t.Helper()
	body, whole := strings.CutSuffix(send(t, "GET "+target, "").is(200).has("Content-Type", "application/x-ndjson").body, `{"end":true}`+"\n")
	equal(t, "the listing has its mark", whole, true)
	for text := range strings.Lines(body) {
		var line struct {
			Key, Bucket, Cursor string
			KeyB64              []byte `json:"key_b64"`
		}
		must(t, json.Unmarshal([]byte(text), &line))
		if name := cmp.Or(line.Key, line.Bucket, string(line.KeyB64)); name != "" {
			l.names, l.rest = append(l.names, name), append(l.rest, name)
		} else {
			l.cursor, l.rest = line.Cursor, nil
		}
	}
	slices.Sort(l.names)
	slices.Sort(l.rest)
	return l
}

func TestListings(t *testing.T) {
	name := fresh()
	bucket := "/v1/types/listed/buckets/" + name
	send(t, "GET "+bucket+"/keys", "").isExactly(200, `{"end":true}`)
	var want []string
	for range 2 {
		var items []string
		for range 750 {
			want = append(want, fmt.Sprintf("%04d", len(want)))
			items = append(items, fmt.Sprintf(`{"key":%q,"value":"","context":""}`, want[len(want)-1]))
		}
		put := send(t, "POST "+bucket+"/batch/put?timeout=1m", `{"items":[`+strings.Join(items, ",")+"]}").is(200)
		equal(t, "errors", strings.Count(put.body, `"error"`), 0)
	}
	all := list(t, bucket+"/keys?r=1")
	equal(t, "the keys", all.names, want)
	if all.cursor == "" || len(all.rest) == 0 {
		t.Fatalf("the cursor is %q, and %d keys follow it", all.cursor, len(all.rest))
	}
	equal(t, "the keys after the cursor", list(t, bucket+"/keys?cursor="+all.cursor).names, all.rest)
	equal(t, "the bucket is listed", slices.Contains(list(t, "/v1/types/listed/buckets").names, name), true)
}

// eventReader reads server-sent events.
type eventReader struct {
	t     *testing.T
	lines *bufio.Scanner
}

func eventsOf(t *testing.T, r *http.Response) eventReader {
	t.Helper()
	equal(t, "the feed's status and type", fmt.Sprint(r.StatusCode, r.Header.Get("Content-Type")), "200text/event-stream")
	return eventReader{t, bufio.NewScanner(r.Body)}
}

// next returns the id and the data of the next event with the given name.
func (e eventReader) next(name string) (id, data string) {
	e.t.Helper()
	for fields := map[string]string{}; e.lines.Scan(); {
		if field, value, ok := strings.Cut(e.lines.Text(), ": "); ok {
			fields[field] = value
		} else if fields["event"] == name {
			return fields["id"], fields["data"]
		} else {
			clear(fields)
		}
	}
	e.t.Fatalf("the feed has ended before an event %s: %v", name, e.lines.Err())
	return "", ""
}

func (e eventReader) nextChangeHas(parts ...string) {
	e.t.Helper()
	_, data := e.next("change")
	reply{t: e.t, request: "the next change", body: data}.is(0, parts...)
}

func TestAFeedGoesOnFromItsPosition(t *testing.T) {
	name := fresh()
	bucket := "/v1/types/fed/buckets/" + name
	send(t, "PUT "+bucket+"/keys/old", "line\n\nevent: forged").is(204)
	fromStart := eventsOf(t, begin(t, "GET "+bucket+"/changes", ""))
	fromStart.nextChangeHas(`"kind":"written","bucket":"`+name+`","key":"old"`, `"value":"line\n\nevent: forged"`)
	for data := ""; data != `{"caught_up":true}`; {
		_, data = fromStart.next("position")
	}

	fromNow := eventsOf(t, begin(t, "GET "+bucket+"/changes?from=now", ""))
	wholeType := eventsOf(t, begin(t, "GET /v1/types/fed/changes?from=now", ""))
	send(t, "PUT "+bucket+"/keys/%ff", "v").is(204)
	wholeType.nextChangeHas(`"key_b64":"/w=="`)
	fromNow.nextChangeHas(`"key_b64":"/w=="`)
	at, _ := fromNow.next("position")
	_, err := client.ParsePosition(at)
	must(t, err)

	send(t, "DELETE "+bucket+"/keys/old", "").is(204)
	eventsOf(t, begin(t, "GET "+bucket+"/changes", "", "Last-Event-ID: "+at)).nextChangeHas(`"kind":"deleted"`, `"key":"old"`)
	eventsOf(t, begin(t, "POST "+bucket+"/changes", at)).nextChangeHas(`"kind":"deleted"`, `"key":"old"`)
	send(t, "POST /v1/types/fed/buckets/other/changes", at).is(412, "position")
}

func TestAFeedOfACollection(t *testing.T) {
	bucket := "/v1/types/fed/buckets/" + fresh()
	live := eventsOf(t, begin(t, "GET "+bucket+"/changes?collection=ann&from=now", ""))
	at, _ := live.next("position")
	send(t, "PUT "+bucket+"/keys/bob:1", "v").is(204)
	send(t, "PUT "+bucket+"/keys/ann:1", "v").is(204)
	live.nextChangeHas(`"key":"ann:1"`)
	eventsOf(t, begin(t, "POST "+bucket+"/changes?collection=ann", at)).nextChangeHas(`"key":"ann:1"`)
	send(t, "POST "+bucket+"/changes", at).is(412, "collection")
	send(t, "GET "+bucket+"/changes?collection=", "").is(400, "collection")
}

func TestAFeedThatFailsSaysWhy(t *testing.T) {
	bucketType := &ringdv1.BucketType{Name: fresh(), FeedRetention: durationpb.New(time.Hour)}
	_, err := grpc.Admin().CreateBucketType(t.Context(), &ringdv1.CreateBucketTypeRequest{BucketType: bucketType})
	must(t, err)
	feed := eventsOf(t, begin(t, "GET /v1/types/"+bucketType.Name+"/changes", ""))
	bucketType.FeedRetention = durationpb.New(0)
	_, err = grpc.Admin().UpdateBucketType(t.Context(), &ringdv1.UpdateBucketTypeRequest{BucketType: bucketType})
	must(t, err)
	_, data := feed.next("error")
	reply{t: t, body: data}.is(0, `"code":"precondition"`)
}
