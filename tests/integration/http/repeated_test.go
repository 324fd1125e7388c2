package http_test

import (
	"strings"
	"testing"
)

func TestRepeatedFieldsAreRefused(t *testing.T) {
	transact, keys := transactIn(t)
	const put = `"put":{"key":"k","value":1}`
	for _, fields := range []string{
		`"operations":[{` + put + `,` + put + `}]`,
		`"operations":[],"Operations":[{` + put + `}]`,
		`"conditions":[{"key":"k","exists":true}],"conditions":[],"operations":[{` + put + `}]`,
		`"operations":[{"put":{"key":"k","value":1,"metadata":{"a":"1","a":"2"}}}]`,
	} {
		transact(fields).is(400, "twice")
	}
	send(t, "POST "+strings.TrimSuffix(keys, "keys/")+"batch/put", `{"items":[],"items":[{"key":"k","value":1}]}`).is(400, "twice")
	send(t, "PUT /v1/types/repeated", `{"strict":true,"strict":false}`).is(400, "twice")
	send(t, "GET "+keys+"k", "").is(404)

	const value = `{"a":1,"a":2}`
	transact(`"operations":[{"put":{"key":"k","value":` + value + `,"metadata":{"a":"1","A":"2"}}}]`).is(200)
	send(t, "GET "+keys+"k", "").isExactly(200, value)
}
