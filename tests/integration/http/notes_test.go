package http_test

import (
	"path"
	"testing"
)

func TestEmptyAnswersSayWhy(t *testing.T) {
	name := "/buckets/" + fresh()
	bucket := "/v1/types/indexed" + name
	query := "GET " + bucket + "/query?index=n"
	send(t, "PUT "+bucket+"/keys/a", `{"N":7}`).is(204)
	send(t, query, "").is(200, `{"items":[],"notes":["no value`, `the field \"N\"`)
	send(t, "GET "+bucket+"/query/count?index=n", "").is(200, `{"matches":0,"notes":["no value`)

	send(t, "PUT "+bucket+"/keys/a", `{"n":7}`).is(204)
	send(t, query+"&from=8", "").isExactly(200, `{"items":[]}`)
	send(t, query+"&from=.5&as_text=true", "").isExactly(200, `{"items":[]}`)
	send(t, query+"&after=.5", "").is(200, `\".5\" does not read as a number`)
	send(t, query+"&from=1&to=undefined", "").is(200, `\"undefined\" does not read`)
	send(t, query+"&equal=1&equal=+7", "").is(200, `\" 7\" does not read`, "%2B")
	send(t, query+"&from=5&to=2,000", "").is(400, "is below from", `\"2,000\" does not read`)
	send(t, "GET "+bucket+"/range?prefix=z", "").isExactly(200, `{"items":[]}`)

	const elsewhere = `but it has in \"indexed\"`
	send(t, "GET /v1"+name+"/range", "").is(200, elsewhere)
	send(t, "GET /v1"+name+"/count", "").is(200, elsewhere)
	send(t, "GET /v1"+name+"%C3%A4/keys", "").isExactly(200, `{"end":true}`).has("Ringd-Notes", "")
	send(t, "PUT "+bucket+"%C3%A4/keys/a", "1").is(204)
	send(t, "GET /v1"+name+"%C3%A4/keys", "").isExactly(200, `{"end":true}`).
		has("Ringd-Notes", `the bucket "`+path.Base(name)+`?" has no keys in the bucket type "default", but it has in "indexed"`)
	send(t, "GET /v1"+name+"/query?index=n", "").is(400, "has no indexes", elsewhere)

	send(t, "GET "+bucket+"/keys?prefix=a", "").is(400, "BUCKET/range")
	send(t, "GET "+bucket+"/count?index=n", "").is(400, "BUCKET/query/count")
	send(t, "GET "+bucket+"/changes?group=g", "").is(400, "BUCKET/groups/GROUP/poll")
}
