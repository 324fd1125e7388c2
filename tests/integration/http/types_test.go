package http_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringd/ringd/internal/testing/wait"
)

func TestCreatingATypeCanBeRepeated(t *testing.T) {
	name := fresh()
	path := "/v1/types/" + name
	send(t, "PUT "+path+"/buckets/b/keys/k", "").is(404, "PUT "+path+" creates it")
	send(t, "GET "+path, "").is(404, "PUT "+path+" creates it")

	const options = `{"separator":"/","r":"one","pw":0,"ttl":"1d","feed":true,"indexes":["b","a"]}`
	created := send(t, "PUT "+path, options).isExactly(201, `{"name":"`+name+`","data":"value","strict":false,"separator":"/","n":"1",`+
		`"r":"1","pr":"none","w":"quorum","pw":"none","dw":"quorum","sloppy":true,"request_timeout":"5s","repair_blocking":false,`+
		`"last_write_wins":false,"disable_wins":false,"ttl":"24h0m0s","request_rate":0,"feed":true,"feed_retention":"24h0m0s",`+
		`"indexes":["a","b"],"ordered":false,"bytes_max":0,"shared":false,"home_elsewhere":false,"read_only":false}`).body
	send(t, "PUT "+path, options).is(200, created)
	send(t, "GET /v1/types", "").is(200, strings.TrimSpace(created), `"name":"default"`)

	send(t, "PATCH "+path, `{"request_rate":5000,"feed_retention":"72h","indexes":["c"]}`).is(200)
	send(t, "PUT "+path, options).is(200, `"request_rate":5000`)
	send(t, "PUT "+path, "").is(409, `separator is \"/\", not \"\"`)
	send(t, "PUT "+path, `{"separator":"/","ttl":"1h","feed":false,"indexes":["d"]}`).
		is(409, `"code":"precondition"`, `ttl is \"24h0m0s\", not \"1h0m0s\"`, "feed is true, not false", `not [\"d\"]`)
	send(t, "PUT /v1/types/strict", "{}").is(409, "strict is true, not false")
	send(t, "PUT /v1/types/counters", "{}").is(409, `data is \"counter\", not \"value\"`)
}

func TestADescriptionCanBeSentBack(t *testing.T) {
	for _, options := range []string{
		`"strict":true`,
		`"n":"all"`,
		`"data":"hll","strict":false,"separator":"","n":"1","precision":10`,
		`"r":"all","pr":"1","w":"1","pw":"all","dw":"none","sloppy":false,"request_timeout":"1.5s","repair_blocking":true,"last_write_wins":true`,
		`"ttl":"1m0s","request_rate":7,"feed":true,"feed_retention":"1h0m0s","indexes":["meta:by"]`,
	} {
		name, other := fresh(), fresh()
		described := send(t, "PUT /v1/types/"+name, "{"+options+"}").is(201, options).body
		send(t, "PUT /v1/types/"+name, described).is(200, described)
		send(t, "PATCH /v1/types/"+name, described).is(200, described)
		send(t, "GET /v1/types/"+name, "").is(200, described)
		copied := strings.Replace(described, name, other, 1)
		send(t, "PUT /v1/types/"+other, copied).is(201, copied)
	}
}

func TestOrderedIsSwitchedOnAndOff(t *testing.T) {
	path := "/v1/types/" + fresh()
	send(t, "PUT "+path, "").is(201, `"ordered":false`)
	send(t, "POST "+path+"/buckets/b/batch/put", `{"items":[{"key":"k","value":1}]}`).is(200)
	send(t, "PUT "+path, `{"ordered":true}`).is(409, "ordered is false, not true")
	send(t, "PATCH "+path, `{"ordered":true}`).is(200, `"ordered":true`)
	send(t, "GET "+path+"/index-progress?wait=1m", "").isExactly(200, `{"ready":8,"partitions":8}`)
	send(t, "GET "+path+"/buckets/b/range", "").is(200, `"key":"k"`)
	send(t, "PATCH "+path, `{"ttl":"1h"}`).is(200, `"ordered":true`)
	send(t, "PATCH "+path, `{"ordered":false}`).is(200, `"ordered":false`)
	send(t, "GET "+path+"/index-progress", "").is(400, "name an index")
}

func TestAChangeNamesOnlyWhatItChanges(t *testing.T) {
	path := "/v1/types/" + fresh()
	was := send(t, "PUT "+path, `{"data":"map","disable_wins":true,"ttl":"1h","feed_retention":"72h"}`).is(201, `"disable_wins":true`).body
	send(t, "PATCH "+path, `{"feed":true,"ttl":"0s"}`).is(200, strings.Replace(was, `"1h0m0s"`, `"0s"`, 1))
	send(t, "PATCH "+path, `{"feed":false}`).is(200, `"feed":false,"indexes"`)
	send(t, "PATCH "+path, `{"feed":true}`).is(200, `"feed_retention":"24h0m0s"`)
}

func TestWrongOptionsOfATypeAreRefused(t *testing.T) {
	for options, words := range map[string]string{
		`{"tll":"1h"}`:                         `unknown field \"tll\"`,
		`{"ttl":"soon"}`:                       `"field":"ttl"`,
		`{"ttl":"-1s"}`:                        "ttl",
		`{"ttl":null}`:                         "ttl: is null",
		`{"request_timeout":"0s"}`:             "above 0",
		`{"n":0}`:                              "a number from 1",
		`{"r":"most"}`:                         `"field":"r"`,
		`{"r":2}`:                              `"field":"r"`,
		`{"data":"list"}`:                      "one of value, counter",
		`{"name":"other"}`:                     "the name in the path",
		`{"feed":false,"feed_retention":"1h"}`: "leave one of them out",
		`{"indexes":["a,a"]}`:                  "twice",
		`{"indexes":["a,b,c,d,e"]}`:            "has 5 fields",
		`{"indexes":["a,"]}`:                   "not a valid name",
		`{"indexes":["a\u001fb"]}`:             "control character",
		`{"remove_indexes":["a"]}`:             "index",
	} {
		send(t, "PUT /v1/types/wrong", options).is(400, words)
		send(t, "PATCH /v1/types/listed", options).is(400, words)
	}
	send(t, "GET /v1/types/wrong", "").is(404)
	send(t, "PUT /v1/types/a%2Fb", "").is(400, "letters, digits")
	send(t, "PUT /v1/types/wrong/", "").is(404, "there is no route")
	send(t, "PUT /v1/types/listed/types/wrong", "").is(404, "there is no route")
	send(t, "PUT /v1/types/wrong", "", "Origin: http://other.example").is(403)
	for name, options := range map[string]string{"strict": `{"strict":false}`, "counters": `{"data":"value"}`, "fed": `{"separator":""}`, "listed": `{"read_only":true}`} {
		send(t, "PATCH /v1/types/"+name, options).is(400, "no request can change it")
	}
}

func TestIndexesAreAddedAwaitedAndRemoved(t *testing.T) {
	path := "/v1/types/" + fresh()
	send(t, "PUT "+path, "").is(201)
	var items []string
	for i := range 500 {
		items = append(items, fmt.Sprintf(`{"key":%d,"value":{"a/b":%d}}`, i, i))
	}
	send(t, "POST "+path+"/buckets/b/batch/put?timeout=1m", `{"items":[`+strings.Join(items, ",")+"]}").is(200)
	for range 2 {
		send(t, "PUT "+path+"/indexes/a%2Fb", "").is(200, `"indexes":["a/b"]`)
		send(t, "GET "+path+"/index-progress?index=a/b&wait=1m", "").isExactly(200, `{"ready":8,"partitions":8}`)
	}
	send(t, "GET "+path+"/buckets/b/query?index=a/b&equal=7", "").is(200, `"key":"7"`)
	send(t, "GET "+path+"/index-progress?index=a/b&wait=1h", "").is(400, "up to 5m")
	send(t, "PATCH "+path, `{"indexes":["c"],"remove_indexes":["a/b"]}`).is(200, `"indexes":["c"]`)
	send(t, "DELETE "+path+"/indexes/c", "").is(200, `"indexes":[]`)
	send(t, "DELETE "+path+"/indexes/c", "").is(404, "has no indexes")
	send(t, "DELETE /v1/indexes/c", "").is(404, `\"default\" has no indexes`)
}

func TestAlarmsAndWhoAmI(t *testing.T) {
	send(t, "GET /v1/alarms", "").is(200, `"summary":"`, `"alarms":[`, `"unanswered":[]`)
	send(t, "GET /v1/whoami", "").isExactly(200, `{"enabled":false}`)
}

func TestQuotaRefusesARetryAsMaybeApplied(t *testing.T) {
	path := "/v1/types/" + fresh()
	key := path + "/buckets/b/keys/k"
	send(t, "PUT "+path, `{"bytes_max":1,"last_write_wins":true}`).is(201, `"bytes_max":1`)
	send(t, "PUT "+key, "v", "Idempotency-Key: first").is(204)
	wait.Until(t, "the quota is used up", func() bool { return strings.Contains(send(t, "PUT "+key, "v").body, "quota") })
	send(t, "PUT "+key, "v").is(400, `"field":"quota"`, `"maybe_applied":false`)
	send(t, "PUT "+key, "v", "Idempotency-Key: first").is(400, `"maybe_applied":true`)
	send(t, "DELETE "+key, "", "Idempotency-Key: second").is(204)
	send(t, "PATCH "+path, `{"bytes_max":0}`).is(200, `"bytes_max":0`)
}
