package http_test

import (
	"strings"
	"testing"
)

const (
	asJSONPatch = "Content-Type: application/json-patch+json"
	addOne      = `[{"op":"default","path":"","value":{}},{"op":"increment","path":"/n","value":1}]`
	takeTwo     = `[{"op":"increment","path":"/n","value":-2},{"op":"test-ge","path":"/n","value":0}]`
	farExpiry   = "2100-01-01T00:00:00.000Z"
)

func TestJSONPatch(t *testing.T) {
	key := "/v1/types/strict/buckets/" + fresh() + "/keys/k"
	missed, created, refused := newKey(), newKey(), newKey()
	for range 2 { // the retries get the same answers, although the key has changed
		send(t, "PATCH "+key, takeTwo, asJSONPatch, missed).is(404, `"field":"key"`)
		send(t, "PATCH "+key+"?return=value&keep_ttl=true&expiry="+farExpiry, addOne, asJSONPatch, created).
			isExactly(200, `{"n":1}`).has("Content-Type", "application/json")
		send(t, "PATCH "+key, takeTwo, asJSONPatch, refused).is(412, `"field":"patch[1]"`, "-1 is not at least 0")
		send(t, "PATCH "+key+"?keep_ttl=true&ttl=1h", addOne, asJSONPatch).is(204)
	}
	etag := send(t, "PATCH "+key+"?return=value", takeTwo, asJSONPatch).isExactly(200, `{"n":1}`).has("Ringd-Expiry", farExpiry).etag()
	send(t, "PATCH "+key+"?expiry=2000-01-01T00:00:00Z", addOne, asJSONPatch, "If-Match: "+etag).is(204)
	send(t, "PATCH "+key+"?return=value", addOne, asJSONPatch).isExactly(200, `{"n":1}`).has("Ringd-Expiry", "")

	send(t, "PATCH "+key, `{"n":1}`, asJSONPatch).is(400, "not a list of operations")
	send(t, "PUT "+key, "").is(204)
	send(t, "PATCH "+key, addOne, asJSONPatch).is(400, "is not JSON")
	send(t, "PATCH "+freshKey(), addOne, asJSONPatch).is(400, "not strict")
}

func TestPutsKeepTheExpiry(t *testing.T) {
	transact, keys := transactIn(t)
	put := "PUT " + keys + "k?keep_ttl=true"
	has := func(value string) reply {
		t.Helper()
		return send(t, "GET "+keys+"k", "").isExactly(200, value).has("Ringd-Expiry", farExpiry)
	}
	send(t, put, "a", ifExists).is(412)
	first := send(t, put+"&expiry="+farExpiry, "a", "Ringd-Metadata: by=a").is(204).etag()
	send(t, put+"&ttl=1h", "", "If-Match: "+first, newKey()).is(204)
	send(t, put, "b", "If-Match: "+first).is(412)
	send(t, put, "b", "If-None-Match: *").is(412)
	has("").has("Ringd-Metadata", "")
	send(t, "POST "+strings.TrimSuffix(keys, "keys/")+"batch/put", `{"items":[{"key":"k","value":"c","keep_ttl":true}]}`).is(200)
	has("c")
	transact(`"operations":[{"put":{"key":"k","value":"d","keep_ttl":true}},{"get":{"key":"k"}}]`).is(200, farExpiry)
	has("d")
	send(t, "PUT "+freshKey()+"?keep_ttl=true", "a").is(400, "not strict")
}

func TestEmptyJSONPatchChangesTheExpiryOfAnyValue(t *testing.T) {
	_, keys := transactIn(t)
	patch := "PATCH " + keys + "k?expiry=" + farExpiry
	const asJSONPatch = "Content-Type: application/json-patch+json"
	send(t, patch, "[]", asJSONPatch).is(404)
	send(t, "PUT "+keys+"k", "not JSON", "Content-Type: text/plain", "Ringd-Metadata: by=a").is(204)
	send(t, patch, "[]", asJSONPatch, newKey()).is(204)
	got := send(t, "GET "+keys+"k", "").isExactly(200, "not JSON")
	got.has("Ringd-Expiry", farExpiry).has("Content-Type", "text/plain").has("Ringd-Metadata", "by=a")
}

func TestPatchesInTransactions(t *testing.T) {
	transact, keys := transactIn(t)
	sale := `"operations":[{"patch":{"key":"a","json_patch":` + addOne + `}},{"get":{"key":"b"}},
		{"patch":{"key":"b","json_patch":` + takeTwo + `}},{"get":{"key":"b"}}]`
	refused := newKey()
	transact(sale, refused).is(412, `"field":"operations[2]"`, "no value")
	send(t, "PUT "+keys+"b", `{"n":3}`+strings.Repeat(" ", 100<<10)).is(204) // large enough to be stored apart
	transact(sale, refused).is(412, `"field":"operations[2]"`)
	transact(sale).is(200, `"json":{"n":3}`, `"json":{"n":1}`)
	transact(sale).is(412, "operations[2]: patch[1]")
	transact(`"conditions":[{"key":"c","exists":true}],`+sale).is(412, `"failed_conditions":[0]`)
	transact(`"operations":[{"patch":{"key":"a","merge_patch":{"m":2}}}]`).is(200)
	send(t, "GET "+keys+"a", "").isExactly(200, `{"n":1,"m":2}`)
	transact(`"operations":[{"patch":{"key":"a"}}]`).is(400, "exactly one of json_patch")
}
