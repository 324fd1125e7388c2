package http_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/ringd/ringd/client/coord"
	"github.com/ringd/ringd/internal/testing/wait"
)

func TestDataTypes(t *testing.T) {
	object := func(bucketType string) string {
		return "/v1/types/" + bucketType + "/buckets/" + fresh() + "/datatypes/k"
	}

	set := object("sets")
	send(t, "GET "+set, "").isExactly(200, `{"entries":[]}`)
	send(t, "POST "+set, `{"changes": [{"add": "eggs"}, {"add": "milk"}, {"add": ""}, {"add_b64": "/w=="}]}`).isExactly(204, "")
	send(t, "GET "+set+"?count=true", "").is(200, `"count":4`)
	first := send(t, "GET "+set+"?limit=3", "").is(200, `"element":""`, `"element":"eggs"`, `"element":"milk"`)
	equal(t, "the next page", send(t, "GET "+set+"?cursor="+first.field("cursor"), "").is(200).field("entries", 0, "element_b64"), "/w==")
	send(t, "POST "+set, `{"changes": [{"remove": "eggs", "context": "`+first.field("entries", 1, "context")+`"}]}`, newKey()).is(204)
	send(t, "GET "+set+"?element=eggs", "").is(200, `"entries":[]`)
	send(t, "GET "+set+"?element=%ff", "").is(200, `"element_b64":"/w=="`)
	send(t, "POST "+set, `{"changes": [{"clear": true}]}`).is(204)
	send(t, "GET "+set+"?count=true", "").is(200, `"count":0`)

	profile := object("maps")
	send(t, "POST "+profile, `{"changes": [
		{"fields": [{"kind": "counter", "name": "visits"}], "increment": -9007199254740993},
		{"fields": [{"kind": "flag", "name": "new"}], "enable": true},
		{"fields": [{"kind": "map", "name": "a:b"}, {"kind": "register", "name": "city"}], "assign": "Oslo"}]}`).is(204)
	send(t, "GET "+profile, "").is(200, `"counter":-9007199254740993`, `"flag":true`, `"register":"Oslo"`)
	part := send(t, "GET "+profile+"?field=map:a:b&field=register:city", "").is(200, `[{"kind":"map","name":"a:b"},{"kind":"register","name":"city"}]`)
	equal(t, "the register", part.field("entries", 0, "register"), "Oslo")

	visitors := object("hlls")
	send(t, "POST "+visitors, `{"changes": [{"observe": "a"}, {"observe": "b"}, {"observe": "a"}]}`).is(204)
	send(t, "GET "+visitors, "").is(200, `"cardinality":2`)
}

func TestAnIncrementReturnsTheCount(t *testing.T) {
	counter, id := "/v1/types/counters/buckets/"+fresh()+"/counters/k", newKey()
	send(t, "POST "+counter, "").isExactly(200, `{"count":1}`)
	for range 2 {
		send(t, "POST "+counter+"?by=-5", "", id).isExactly(200, `{"count":-4}`)
	}
	send(t, "POST /v1/types/maps/buckets/"+fresh()+"/counters/k?field=counter:visits&by=2", "").isExactly(200, `{"count":2}`)
}

func TestLocksAreThoseOfTheGoClient(t *testing.T) {
	name := fresh()
	lock := "/v1/types/strict/buckets/" + name + "/locks/migrate"
	send(t, "GET "+lock, "").isExactly(200, `{"held":false}`)
	taken := send(t, "POST "+lock+"?ttl=1h", "host 1").is(200, `"valid_for_ms":2880000`)
	token := taken.field("token")
	lease := "?lease_id=" + taken.field("lease_id") + "&token=" + token
	send(t, "POST "+lock, "host 2").is(412)
	send(t, "GET "+lock, "").isExactly(200, `{"held":true,"value":"host 1","token":"`+token+`"}`)
	other, err := coord.NewLock(t.Context(), grpc.BucketType("strict").Bucket(name), "migrate", coord.DefaultTTL)
	must(t, err)
	if _, err := other.TryLock(t.Context()); !errors.Is(err, coord.ErrLocked) {
		t.Errorf("the Go client got %v", err)
	}
	send(t, "PUT "+lock+lease+"&ttl=2h", "").is(200, `"token":"`+token+`"`, `"valid_for_ms":5760000`)
	send(t, "DELETE "+lock+lease, "").isExactly(200, `{"released":true}`)
	send(t, "DELETE "+lock+lease, "").isExactly(200, `{"released":false}`)
	send(t, "PUT "+lock+lease, "").is(412)
	send(t, "POST "+lock+"?lease_id=0123456789abcdef", "").is(200, `"lease_id":"0123456789abcdef"`)
}

func TestCalls(t *testing.T) {
	add, id := "POST /v1/services/tally/add/keys/a/"+fresh(), newKey()
	send(t, add, "2").isExactly(200, "2").has("Content-Type", "application/json")
	for range 2 {
		send(t, add, "3", id).isExactly(200, "5")
	}
	send(t, add, "-1").is(422, `"message":"only upwards"`, `"service_code":"negative"`)
	send(t, "POST /v1/services/tally/where/partitions/7", "0").isExactly(200, "7")
}

func TestAnUnknownOutcomeHasAStatusOfItsOwn(t *testing.T) {
	var got reply
	wait.Until(t, "the call begins before its time is over", func() bool {
		got = send(t, "POST /v1/services/tally/hang/keys/"+fresh()+"?timeout=1s", "0")
		return got.status != 503 || !strings.Contains(got.body, "has not begun")
	})
	got.is(504, `"code":"unknown"`, `"maybe_applied":true`)
}

func TestStatus(t *testing.T) {
	equal(t, "the member's name", send(t, "GET /v1/status", "").is(200, `"has_owners":true`).field("self", "name"), "m1")
}
