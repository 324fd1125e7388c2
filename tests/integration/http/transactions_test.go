package http_test

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"
)

// transactIn returns a function that sends the fields of a transaction in a new strict bucket, and the path of that bucket's keys.
func transactIn(t *testing.T) (transact func(fields string, headers ...string) reply, keys string) {
	bucket := fresh()
	return func(fields string, headers ...string) reply {
		t.Helper()
		return send(t, "POST /v1/transactions?json=true", fmt.Sprintf(`{"type":"strict","bucket":%q,%s}`, bucket, fields), headers...)
	}, "/v1/types/strict/buckets/" + bucket + "/keys/"
}

func TestTransactions(t *testing.T) {
	transact, keys := transactIn(t)
	other := fresh()
	done := transact(`"conditions":[{"key":"text","version":"0"},{"key":7,"exists":false,"value":null,"json":null}],"operations":[
		{"put":{"key":"text","value":"hello","content_type":"text/plain","metadata":{"a":"b"},"ttl":"1h"}},
		{"put":{"key":7,"value":{"n":12345678901234567890}}},
		{"put":{"bucket":"`+other+`","key_b64":"/w==","value_b64":"AAE="}},
		{"get":{"key":"text"}},{"get":{"key":"7"}},{"get":{"bucket":"`+other+`","key_b64":"/w=="}},{"get":{"key":"none"}}]`).
		is(200, `"value":"hello","content_type":"text/plain","metadata":{"a":"b"}`, `"expiry":"`,
			`"json":{"n":12345678901234567890},"content_type":"application/json"`, `"value_b64":"AAE="`, `{"found":false,"version":"0"}`)
	version := done.field("results", 0, "version")
	send(t, "GET "+keys+"text", "").isExactly(200, "hello").has("Ringd-Version", version)

	transact(`"conditions":[{"key":"text","version":"`+version+`"},{"key":"text","value":"bye"},{"key":7,"value":{"n":12345678901234567890}},
		{"key":"none","exists":true}],"operations":[{"delete":{"key":"text"}}]`).is(412, `"code":"precondition"`, `"failed_conditions":[1,3]`)
	send(t, "PUT "+keys+"text", "plain", "If-Match: "+done.field("results", 0, "context")).is(204)

	for fields, words := range map[string]string{
		`"operations":[]`:                                                         "at least one",
		`"conditions":[{"key":"k"}]`:                                              "conditions[0]: use exactly one",
		`"conditions":[{"key":"k","exists":true,"value":"v"}]`:                    "exactly one",
		`"conditions":[{"key":"k","version":9007199254740993}]`:                   "use the type string",
		`"conditions":[{"key":"k","version":""}]`:                                 "the version of a read",
		`"operations":[{"get":{"key":"k"},"delete":{"key":"k"}}]`:                 "exactly one of put",
		`"operations":[{"put":{"key":"k"}}]`:                                      "operations[0]: value: is missing",
		`"operations":[{"put":{"key":"k","value":1,"if_absent":true}}]`:           "unknown field",
		`"operations":[{"get":{"key":"k"}},{"get":{"key":"k","type":"default"}}]`: "operations[1]: bucket_type",
	} {
		transact(fields).is(400, words)
	}
}

func TestATransactionWithAnIdempotencyKeyTakesEffectOnce(t *testing.T) {
	transact, keys := transactIn(t)
	repeat := func(fields string, status int) (first, again reply) {
		t.Helper()
		key := newKey()
		first = transact(fields, key).is(status)
		send(t, "PUT "+keys+"a", "later").is(204)
		again = transact(fields, key).is(status)
		send(t, "GET "+keys+"a", "").isExactly(200, "later")
		if status == 200 {
			transact(`"operations":[{"delete":{"key":"other"}}]`, key).is(422)
		}
		return first, again
	}
	const put = `"operations":[{"put":{"key":"a","value":"mine"}},{"get":{"key":"b"}}]`
	same := func(first, again reply) { t.Helper(); equal(t, "the answer to the retry", again.body, first.body) }
	same(repeat(`"conditions":[{"key":"a","value":"later"}],`+put, 412)) // the condition holds at the retry
	same(repeat(put, 200))
	same(repeat(`"conditions":[{"key":"a","version":"`+send(t, "GET "+keys+"a", "").header.Get("Ringd-Version")+`"}],`+put, 200))

	large := strings.Repeat("x", 200<<10)
	send(t, "PUT "+keys+"b", large).is(204)
	first, again := repeat(put, 200)
	first.is(200, large)
	again.isExactly(200, `{"results":[],"replayed":true}`)
}

func TestATransactionOfFourMiBPassesAsBase64(t *testing.T) {
	transact, _ := transactIn(t)
	var puts []string
	for key := range 4 {
		puts = append(puts, fmt.Sprintf(`{"put":{"key":%d,"value_b64":%q}}`, key, base64.StdEncoding.EncodeToString(make([]byte, 1<<20))))
	}
	transact(`"operations":[` + strings.Join(puts, ",") + `]`).is(200)
}
