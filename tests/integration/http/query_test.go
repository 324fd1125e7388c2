package http_test

import (
	"strings"
	"testing"
)

func TestQueriesAndDrops(t *testing.T) {
	bucket := "/v1/types/indexed/buckets/" + fresh()
	query := "GET " + bucket + "/query?index=n"
	for key, value := range map[string]string{"a": `{"n":10}`, "b": `{"n":"9"}`, "c": `{"n":""}`} {
		send(t, "PUT "+bucket+"/keys/"+key, value).is(204)
	}
	send(t, query+"&from=9&to=10", "").isExactly(200, `{"items":[{"key":"b","term":"9"},{"key":"a","term":10}]}`)
	send(t, query+"&equal=", "").isExactly(200, `{"items":[{"key":"c","term":""}]}`)
	first := send(t, query+"&from=0&limit=1&values=true", "").is(200, `"siblings"`)
	send(t, query+"&from=0&cursor="+first.field("cursor"), "").isExactly(200, `{"items":[{"key":"a","term":10}]}`)
	send(t, query+"&after=9.0", "").isExactly(200, `{"items":[{"key":"a","term":10}]}`)
	send(t, query+"&from=9&before=10", "").isExactly(200, `{"items":[{"key":"b","term":"9"}]}`)
	send(t, query+"&after=9&before=9", "").isExactly(200, `{"items":[]}`)
	send(t, query+"&equal=&equal=10.0&equal=10", "").isExactly(200, `{"items":[{"key":"a","term":10},{"key":"c","term":""}]}`)
	send(t, "GET "+bucket+"/query/count?index=n&before=11", "").isExactly(200, `{"matches":2}`)
	progress := send(t, "GET /v1/types/indexed/index-progress?index=n", "").is(200)
	equal(t, "the partitions that are ready", progress.field("ready"), progress.field("partitions"))

	send(t, query+"&from=1&cursor="+first.field("cursor"), "").is(400, "another bucket, range or order")
	send(t, query+"&from=10&to=9", "").is(400, "from is the lower bound")
	send(t, query+"&equal=1&to=9", "").is(400, "can't be combined")
	send(t, query+"&from=1&after=1", "").is(400, "each is a lower bound")
	send(t, query+"&after=10&before=9", "").is(400, "before: is below after")
	send(t, query+strings.Repeat("&equal=1", 101), "").is(400, "the limit is 100")
	send(t, query+"ame", "").is(400, "has no index")
	send(t, "GET "+bucket+"/query", "").is(400, "is missing")

	send(t, "POST /v1/types/indexed/delete", "").is(412, "with_keys")
	send(t, "POST /v1/types/missing/delete?with_keys=true", "").is(404)
	send(t, "POST "+bucket+"/drop", "").is(204)
	send(t, query, "").isExactly(200, `{"items":[]}`)
}

func TestCompoundQueries(t *testing.T) {
	bucket := "/v1/types/compound/buckets/" + fresh()
	for key, value := range map[string]string{"a": `{"a":{"b":1},"n":10}`, "b": `{"a":{"b":[1,""]},"n":9}`, "c": `{"n":1}`} {
		send(t, "PUT "+bucket+"/keys/"+key, value, "Ringd-Metadata: m=x").is(204)
	}
	const index = "?index=a.b,meta:m,n&where.meta:m=x"
	query := "GET " + bucket + "/query" + index
	send(t, query+"&where.a.b=1", "").isExactly(200, `{"items":[{"key":"b","term":9},{"key":"a","term":10}]}`)
	send(t, query+"&where.a.b=", "").isExactly(200, `{"items":[{"key":"b","term":9}]}`)
	send(t, "GET "+bucket+"/query/count"+index+"&where.a.b=1.0&after=9", "").isExactly(200, `{"matches":1}`)

	send(t, query, "").is(400, `lacks the field \"a.b\"`)
	send(t, query+"&where.a.b=1&where.a.b=2", "").is(400, "give it once")
	send(t, query+"&where=a.b", "").is(400, "where.FIELD=VALUE")
	send(t, "GET "+bucket+"/query?index=n&where.a.b=1", "").is(400, `has the field \"a.b\"`)
	send(t, "GET "+bucket+"/range?where.a.b=1", "").is(400, "not supported")
}

func TestDeletePrefix(t *testing.T) {
	bucket := "/v1/buckets/" + fresh()
	for _, key := range []string{"a", "a/1", "a/2", "b"} {
		send(t, "PUT "+bucket+"/keys/"+key, "v").is(204)
	}
	deletion := "POST " + bucket + "/delete-prefix"
	send(t, deletion, "").is(400, "prefix: is empty")
	send(t, deletion+"?prefix=", "").is(400, "prefix: is empty")
	for answer := send(t, deletion+"?prefix=a/", ""); strings.Contains(answer.is(200, `"deleted"`).body, "cursor"); {
		answer = send(t, deletion+"?prefix=a/&cursor="+answer.field("cursor"), "")
	}
	send(t, "GET "+bucket+"/range", "").isExactly(200, `{"items":[{"key":"a"},{"key":"b"}]}`)
}
