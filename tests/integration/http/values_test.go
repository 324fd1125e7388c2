package http_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

func TestJSONStaysJSONOnRequest(t *testing.T) {
	deep, long := strings.Repeat("[", 51)+strings.Repeat("]", 51), strings.Repeat("7", 1001)
	for _, c := range []struct{ stored, field string }{
		{`{"z":12345678901234567890.10,"a":"<\u00e9é\ud83d\ude00>","z":1e400}`, ""},
		{`"text"`, ""},
		{"null", ""},
		{deep[1 : len(deep)-1], ""},
		{"[" + long[1:] + "," + long[1:] + "]", ""},
		{"{\r\n \"a b\": [1, 2]\n}\n", `"json":{"a b":[1,2]}`},
		{"text", `"value":"text"`},
		{"", `"value":""`},
		{`{"a":1}}`, `"value":"{\"a\":1}}"`},
		{"1\n\ndata: 2", `"value":"1\n\ndata: 2"`},
		{"\uFEFF{}", "\"value\":\"\uFEFF{}\""},
		{"\"\xff\"", `"value_b64":"Iv8i"`},
		{`"\ud800"`, `"value":"\"\\ud800\""`},
		{deep, `"value":"` + deep + `"`},
		{long, `"value":"` + long + `"`},
	} {
		bucket := "/v1/types/fed/buckets/" + fresh()
		want := `{` + c.field + `,"modified"`
		if c.field == "" {
			want = `{"json":` + c.stored + `,"modified"`
		}
		send(t, "PUT "+bucket+"/keys/k:1", c.stored).is(204)
		send(t, "POST "+bucket+"/batch/get?json=true", `{"items":[{"key":"k:1"}]}`).is(200, want)
		send(t, "GET "+bucket+"/range?prefix=k:&values=true&json=true", "").is(200, want)
		feed := begin(t, "GET "+bucket+"/changes?collection=k&json=true", "")
		eventsOf(t, feed).nextChangeHas(want)
		must(t, feed.Body.Close())
		send(t, "GET "+bucket+"/keys/k:1?json=true", "").is(200, c.stored)
		send(t, "PUT "+bucket+"/keys/k:1", "another", `Ringd-Context: ""`).is(204)
		send(t, "GET "+bucket+"/keys/k:1?json=true", "").is(300, want)
		equal(t, "the values without the request", strings.Count(send(t, "GET "+bucket+"/keys/k:1", "").is(300).body, `{"value`), 2)
	}
}

func TestABatchTakesAnyJSON(t *testing.T) {
	bucket := "/v1/types/indexed/buckets/" + fresh()
	many := "[" + strings.Repeat("{},", 50_000) + "0]" // more values than a body may have elsewhere
	cases := []struct{ fields, stored, contentType string }{
		{`"value":{"n": 12345678901234567890.10}`, `{"n": 12345678901234567890.10}`, "application/json"},
		{`"value":false,"content_type":"a/b"`, "false", "a/b"},
		{`"json":null`, "null", "application/json"},
		{`"value":"1"`, "1", "application/octet-stream"},
		{`"value":"a\n\"","json":null`, "a\n\"", "application/octet-stream"},
		{`"json":"text","value":null`, `"text"`, "application/json"},
		{`"value":null,"value_b64":"YQ=="`, "a", "application/octet-stream"},
		{`"value" : ` + many, many, "application/json"},
		{`"json":` + many, many, "application/json"},
	}
	var items []string
	for i, c := range cases {
		items = append(items, fmt.Sprintf(`{"key":9007199254740993%d,%s}`, i, c.fields))
	}
	send(t, "POST "+bucket+"/batch/put", `{"items":[`+strings.Join(items, ",")+"]}").is(200)
	for i, c := range cases {
		send(t, fmt.Sprintf("GET %s/keys/9007199254740993%d", bucket, i), "").isExactly(200, c.stored).has("Content-Type", c.contentType)
	}
	send(t, "POST "+bucket+"/batch/get", `{"items":[{"key":90071992547409933}]}`).is(200, `"value":"1"`)
	send(t, "POST "+bucket+"/batch/delete", `{"items":[{"key":90071992547409933}]}`).is(200)
	send(t, "GET "+bucket+"/keys/90071992547409933", "").is(404)
	found := send(t, "GET "+bucket+"/query?index=n&values=true&json=true", "").is(200, `"json":{"n":12345678901234567890.10}`)
	equal(t, "the answer is JSON", json.Valid([]byte(found.body)), true)

	for item, words := range map[string]string{
		`{"key":1.0,"value":""}`:                 "items.key: is a JSON number",
		`{"key":"k","value":null}`:               "value: is missing or null",
		`{"key":true,"value":""}`:                "items.key: is a JSON bool",
		`{"key":"k","value":1},{"KEY":[]}`:       "items.key: is a JSON array: use the type string",
		`{"key":"k","value":1,"TTL":60}`:         "items.ttl: is a JSON number: use the type string",
		`{"key":"k","metadata":{"By":1}}`:        "items.metadata: is a JSON number",
		`{"key":"k","value_b64":"*"}`:            "items.value_b64: illegal base64 data",
		`{"key":"k","value":1,"json":1}`:         "give one of the three",
		`{"key":"k","value":1,"value_b64":""}`:   "give one of the two",
		`{"key":"k","value":[]},` + many:         "JSON values",
		`{"key":"value"},["value",` + many + "]": "JSON values",
	} {
		send(t, "POST "+bucket+"/batch/put", `{"items":[`+item+"]}").is(400, words)
	}
}
