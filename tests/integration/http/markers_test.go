package http_test

import "testing"

func TestClientsSetNoInternalMarkers(t *testing.T) {
	const own, remainder = "/v1/types/feed-groups/buckets/", "ringd/remainder"
	ordinary := "/v1/types/strict/buckets/" + fresh() + "/keys/k"
	send(t, "PUT "+ordinary, "v", "Content-Type: "+remainder, "If-None-Match: *", newKey()).is(204) // its receipt creates the type feed-groups
	send(t, "GET "+ordinary, "").has("Content-Type", remainder)

	marked := own + fresh() + "/keys/k"
	send(t, "PUT "+marked, "v", "Content-Type: "+remainder).is(204)
	send(t, "GET "+marked, "").has("Content-Type", "application/octet-stream")
	for _, bucket := range []string{"mirror-counts", "%FFexpiring"} {
		send(t, "PUT "+own+bucket+"/keys/t/west", "1").is(400, "reserved")
		send(t, "POST "+own+bucket+"/locks/l", "").is(400, "reserved")
	}
}
