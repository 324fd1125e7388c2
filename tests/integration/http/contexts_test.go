package http_test

import (
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// A write with a context never destroys a value that was written after the read.

func TestContextOfAStrictKeyIsACondition(t *testing.T) {
	bucket := "/v1/types/strict/buckets/" + fresh()
	key := bucket + "/keys/k"
	absent := send(t, "GET "+key, "").is(404).etag()
	stale := send(t, "PUT "+key, "100", "Ringd-Context: "+absent).is(204).etag()
	send(t, "PUT "+key, "70").is(204)
	for _, etag := range []string{stale, absent} {
		context := "Ringd-Context: " + etag
		send(t, "PUT "+key, "50", context).is(412)
		send(t, "PUT "+key, "50", context, newKey()).is(412)
		send(t, "PUT "+key+"?keep_ttl=true", "50", context).is(412)
		send(t, "DELETE "+key, "", context).is(412)
		send(t, "POST "+bucket+"/batch/put", `{"items":[{"key":"k","value":"50","context":`+etag+`}]}`).is(200, "precondition")
		send(t, "POST "+bucket+"/batch/delete", `{"items":[{"key":"k","context":`+etag+`}]}`).is(200, "precondition")
	}
	current := send(t, "GET "+key, "").isExactly(200, "70").etag()
	current = send(t, "PUT "+key, "20", "Ringd-Context: "+current).is(204).etag()
	send(t, "DELETE "+key, "", "Ringd-Context: "+current).is(204)
	send(t, "GET "+key, "").is(404)
}

// The first attempt makes the context stale, and the key forgets that attempt after 16 further writes.
func TestRetryWithTheContextOfAStrictKeySucceeds(t *testing.T) {
	for _, query := range []string{"", "?delivery=at-least-once"} {
		key := "/v1/types/strict/buckets/" + fresh() + "/keys/k"
		context, id := "Ringd-Context: "+send(t, "PUT "+key, "old").is(204).etag(), newKey()
		first := send(t, "PUT "+key+query, "mine", context, id).is(204).etag()
		for range 20 {
			send(t, "PUT "+key, "later").is(204)
		}
		send(t, "PUT "+key+query, "mine", context, id).is(204).has("ETag", first)
		send(t, "GET "+key, "").isExactly(200, "later")
	}
}

func TestContextOfAFlagSparesALaterChange(t *testing.T) {
	for wins, loses := range map[string]string{"true": "false", "false": "true"} {
		flags := &ringdv1.BucketType{Name: fresh(), Data: ringdv1.DataKind_DATA_KIND_FLAG, DisableWins: new(wins == "false")}
		_, err := grpc.Admin().CreateBucketType(t.Context(), &ringdv1.CreateBucketTypeRequest{BucketType: flags})
		must(t, err)
		flag := "/v1/types/" + flags.Name + "/buckets/b/datatypes/k"
		change := func(fields string, headers ...string) reply {
			return send(t, "POST "+flag, `{"changes":[{"enable":`+fields+`}]}`, headers...)
		}
		read := func(want string) string {
			t.Helper()
			return send(t, "GET "+flag, "").is(200, `"flag":`+want).field("entries", 0, "context")
		}
		change(wins).is(204)
		stale := read(wins)
		change(wins).is(204)
		change(loses + `,"context":"` + stale + `"`).is(204)
		change(loses+`,"context":"`+stale+`"`, newKey()).is(204)
		change(loses+`,"context":""`).is(400, "is empty")
		change(loses + `,"context":"` + read(wins) + `"`).is(204)
		read(loses)
		change(wins).is(204)
		change(loses).is(204)
		read(loses)
	}
}

func TestContextsInAMap(t *testing.T) {
	object := "/v1/types/maps/buckets/" + fresh() + "/datatypes/k"
	change := func(kind, fields string) reply {
		return send(t, "POST "+object, `{"changes":[{"fields":[{"kind":"`+kind+`","name":"f"}],`+fields+`}]}`)
	}
	for _, c := range []struct {
		kind, store, undo, want string
		status                  int
	}{
		{"flag", `"enable":true`, `"enable":false`, `"flag":true`, 204},
		{"set", `"add":"milk"`, `"remove":"milk"`, `"element":"milk"`, 204},
		{"register", `"assign":"later"`, `"assign":"stale"`, "later", 400},
	} {
		change(c.kind, c.store).is(204)
		stale := send(t, "GET "+object, "").is(200).field("entries", 0, "context")
		change(c.kind, c.store).is(204)
		change(c.kind, c.undo+`,"context":"`+stale+`"`).is(c.status)
		send(t, "GET "+object, "").is(200, c.want)
		change(c.kind, `"clear":true`).is(204)
	}
}
