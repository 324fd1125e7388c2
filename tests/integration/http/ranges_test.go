package http_test

import "testing"

func TestRangesAndCounts(t *testing.T) {
	bucket := "/v1/buckets/" + fresh()
	send(t, "GET "+bucket+"/range", "").isExactly(200, `{"items":[]}`)
	for _, key := range []string{"b/2", "a", "b/1", "b/%ff", "c"} {
		send(t, "PUT "+bucket+"/keys/"+key, "four").is(204)
	}
	send(t, "GET "+bucket+"/range?start=b&end=c", "").isExactly(200, `{"items":[{"key":"b/1"},{"key":"b/2"},{"key_b64":"Yi//"}]}`)
	send(t, "GET "+bucket+"/range?after=a&end=b/2", "").isExactly(200, `{"items":[{"key":"b/1"}]}`)
	send(t, "GET "+bucket+"/range?after=a&end=a&reverse=true", "").isExactly(200, `{"items":[]}`)
	first := send(t, "GET "+bucket+"/range?prefix=b/&reverse=true&limit=1&values=true", "").is(200, `"Yi//"`, `"value":"four"`)
	send(t, "GET "+bucket+"/range?prefix=b/&reverse=true&cursor="+first.field("cursor"), "").isExactly(200, `{"items":[{"key":"b/2"},{"key":"b/1"}]}`)
	send(t, "DELETE "+bucket+"/keys/b/%ff", "", "Ringd-Context: "+first.field("items", 0, "context")).is(204)
	send(t, "GET "+bucket+"/count?prefix=b/&estimate=true", "").isExactly(200, `{"keys":2,"value_bytes":8,"estimated":false}`)

	send(t, "GET "+bucket+"/range?prefix=b/&cursor="+first.field("cursor"), "").is(400, "another bucket, range or order")
	send(t, "GET "+bucket+"/range?start=c&end=b&reverse=true", "").is(400, "start is the lower bound")
	send(t, "GET "+bucket+"/range?start=a&after=a", "").is(400, "each is a lower bound")
	send(t, "GET "+bucket+"/range?limit=1001", "").is(400, "at most 1000")
	send(t, "GET /v1/types/sets/buckets/b/range?values=true", "").is(400)
	send(t, "GET /v1/types/missing/buckets/b/count", "").is(404)
}
