package http_test

import (
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/ringd/ringd/client"
	httpfront "github.com/ringd/ringd/internal/front/http"
)

var keyInEvent = regexp.MustCompile(`"key":"(\w+)"`)

// keysIn returns the sorted keys of the changes in an answer.
func keysIn(r reply) (keys []string) {
	for _, match := range keyInEvent.FindAllStringSubmatch(r.is(200).body, -1) {
		keys = append(keys, match[1])
	}
	slices.Sort(keys)
	return keys
}

// lastID returns the id with which a whole feed ends.
func lastID(r reply) string {
	r.t.Helper()
	rest, isWhole := strings.CutSuffix(r.is(200).body, "\ndata: {\"caught_up\":true}\n\n")
	equal(r.t, r.request+" is whole", isWhole, true)
	return rest[strings.LastIndex(rest, " ")+1:]
}

func TestAnIDAndAPositionStandForEachOther(t *testing.T) {
	name := fresh()
	bucket := "/v1/types/fed/buckets/" + name
	changes := "GET " + bucket + "/changes?follow=false"
	send(t, "PUT "+bucket+"/keys/a", "1").is(204)
	first := send(t, changes, "")
	equal(t, "from the start", keysIn(first), []string{"a"})
	id := lastID(first)

	send(t, "PUT "+bucket+"/keys/b", "1").is(204)
	equal(t, "as a browser", keysIn(send(t, changes+"&from=now", "", "Last-Event-ID: "+id)), []string{"b"})
	at, err := client.ParsePosition(id)
	must(t, err)
	var keys []string
	for batch, err := range grpc.Changes(t.Context(), grpc.BucketType("fed").Bucket(name), client.From(at), client.UntilCaughtUp()) {
		must(t, err)
		for _, e := range batch.Events {
			keys = append(keys, e.Key)
		}
		at = batch.Position
	}
	equal(t, "in Go", keys, []string{"b"})
	if len(id) > len(at.String())/2 {
		t.Errorf("the id has %d characters, and the position %d", len(id), len(at.String()))
	}

	send(t, "PUT "+bucket+"/keys/c", "1").is(204)
	long := send(t, changes, "", "Last-Event-ID: "+at.String())
	equal(t, "from a long position", keysIn(long), []string{"c"})
	equal(t, "from its id", keysIn(send(t, "POST "+bucket+"/changes?follow=false", lastID(long))), nil)
	equal(t, "from the first id again", keysIn(send(t, changes, "", "Last-Event-ID: "+id)), []string{"b", "c"})
}

func TestTheDeletionOfAStrictKeyHasAVersion(t *testing.T) {
	bucket := "/v1/types/strict-fed/buckets/" + fresh()
	lastVersion := func(kind string) uint64 {
		body := send(t, "GET "+bucket+"/changes?follow=false", "").is(200, `"kind":"`+kind+`"`).body
		var event struct {
			Version uint64 `json:",string"`
		}
		must(t, json.NewDecoder(strings.NewReader(body[strings.LastIndex(body, `{"kind"`):])).Decode(&event))
		return event.Version
	}
	send(t, "PUT "+bucket+"/keys/a", "1").is(204)
	written := lastVersion("written")
	send(t, "DELETE "+bucket+"/keys/a", "").is(204)
	if deleted := lastVersion("deleted"); written == 0 || deleted <= written {
		t.Errorf("the write has the version %d, and its deletion %d", written, deleted)
	}
}

func TestAnEventSourceIsNotEndedByAPassingFailure(t *testing.T) {
	stopping := httpfront.New(httpfront.Config{})
	<-stopping.Close()
	for _, c := range []struct{ path, accept, want string }{
		{"/v1/changes", "text/event-stream", "200 event: error\ndata: {"},
		{"/v1/topics/t", "text/event-stream", "200 event: error\ndata: {"},
		{"/v1/changes", "*/*", "503 {"},
		{"/v1/buckets/b/keys/k", "text/event-stream", "503 {"},
	} {
		w, r := httptest.NewRecorder(), httptest.NewRequest("GET", c.path, nil)
		r.Header.Set("Accept", c.accept)
		if stopping.ServeHTTP(w, r); !strings.HasPrefix(fmt.Sprint(w.Code, " ", w.Body), c.want+`"error":{"code":"unavailable"`) {
			t.Errorf("%v: got %d %s", c, w.Code, w.Body)
		}
	}
	send(t, "GET /v1/changes", "", "Accept: text/event-stream").is(412, "no change feed")
}

func TestAGroupOverHTTP(t *testing.T) {
	name := fresh()
	bucket := "/v1/types/fed/buckets/" + name
	group := bucket + "/groups/" + name
	poll := "POST " + group + "/poll?reader=r&wait=0s&json=true"
	handled := func(r reply) string {
		body, _ := json.Marshal(map[string]string{"receipt": r.field("receipt")})
		return string(body)
	}
	send(t, "PUT "+bucket+"/keys/a", `{"n":1}`, "Content-Type: application/json").is(204)
	send(t, poll, "").is(200, `"key":"a"`, `"json":{"n":1}`, `"caught_up":true`)
	batch := send(t, poll, `{"receipt":null}`)
	equal(t, "without the receipt", keysIn(batch), []string{"a"})
	renew := "POST " + group + "/renew?reader=r"
	send(t, renew, handled(batch)).isExactly(200, `{"renewed":true}`)
	send(t, renew+"&ttl=1s", handled(batch)).is(400, "ttl")
	batch = send(t, poll, "")
	equal(t, "after a renewal", keysIn(batch), []string{"a"})
	send(t, poll, handled(batch)).is(200, `"changes":[]`)
	send(t, renew, handled(batch)).isExactly(200, `{"renewed":false}`)
	send(t, "PUT "+bucket+"/keys/b", "1").is(204)
	batch = send(t, poll, handled(batch))
	equal(t, "with the receipt again", keysIn(batch), []string{"b"})

	send(t, "GET /v1/groups", "").is(200, fmt.Sprintf(`{"bucket_type":"fed","bucket":%q,"name":%[1]q,"readers":1,"lag_ms":`, name))
	send(t, "DELETE "+group, "").is(412, "has readers")
	send(t, "POST "+group+"/leave?reader=r", handled(batch)).isExactly(200, `{"found":true}`)
	send(t, "POST "+group+"/leave?reader=r", handled(batch)).isExactly(200, `{"found":false}`)
	send(t, renew, handled(batch)).isExactly(200, `{"renewed":false}`)
	for events, err := range grpc.Changes(t.Context(), grpc.BucketType("fed").Bucket(name), client.InGroup(name), client.UntilCaughtUp()) {
		must(t, err)
		equal(t, "what is left for a stream", len(events.Events), 0)
	}
	send(t, "DELETE "+group, "").isExactly(200, `{"found":true}`)
	send(t, poll, handled(batch)).is(412, "deleted")

	send(t, "POST "+group+"/poll", "").is(400, `"field":"reader"`)
	send(t, poll+"&ttl=1s", "").is(400, `"field":"ttl"`)
	send(t, "POST "+group+"/poll?reader=r&wait=1m", "").is(400, `"field":"wait"`)
	send(t, poll, `{"receipt":"AAAA"}`).is(400, `"field":"receipt"`)
	send(t, "POST /v1/types/fed/groups/%ff/poll?reader=r", "").is(400, `"field":"group"`)
	send(t, "POST /v1/types/fed/groups/"+name+"/poll?reader=r&from=now&wait=0s", "").is(200, `"changes":[]`, `"caught_up":true`)
}
