package http_test

import (
	"crypto/rand"
	"fmt"
	"strings"
	"testing"
	"time"
)

const laterAttempt = "Ringd-First-Attempt: false"

func TestARetriedPatchOfASeriesReturnsItsOwnValueOrNone(t *testing.T) {
	key, now := "/v1/types/strict/buckets/b/keys/"+fresh(), time.Now()
	increment := func(headers ...string) reply {
		return send(t, "PATCH "+key+"?return=value", `[{"op":"increment","path":"","value":1}]`,
			append(headers, "Content-Type: application/json-patch+json")...)
	}
	send(t, "PUT "+key, "0").is(204)
	version := increment(seriesKey(1, now, 0), firstAttempt).isExactly(200, "1").header.Get("Ringd-Version")
	increment(seriesKey(1, now, 0), laterAttempt).isExactly(200, "1")
	increment().isExactly(200, "2")
	increment(seriesKey(1, now, 0), laterAttempt).isExactly(204, "").has("Ringd-Version", version)

	increment(seriesKey(1, now, 1), firstAttempt).isExactly(200, "3")
	increment(seriesKey(1, now, 0), firstAttempt).is(504)
	send(t, "GET "+key, "").isExactly(200, "3")
}

func TestAnIncrementOfASeriesCountsOnce(t *testing.T) {
	increment := "POST /v1/types/counters/buckets/b/counters/" + fresh()
	first := seriesKey(1, time.Now(), 0)
	send(t, increment, "", first, laterAttempt).is(200, `"count":1}`)
	send(t, increment, "", seriesKey(1, time.Now(), 1), laterAttempt).is(200, `"count":2}`)
	send(t, increment, "", first, laterAttempt).is(200, `"count":2}`)
}

// Such increments would sort far from the latest ones, so that reads of a busy counter would fetch all.
func TestAFirstIncrementOfASeriesNeedsTheMembersTime(t *testing.T) {
	increment := "POST /v1/types/counters/buckets/b/counters/" + fresh()
	for _, gap := range []time.Duration{-time.Minute, 30 * time.Second} {
		key := seriesKey(1, time.Now().Add(gap), 0)
		send(t, increment, "", key, firstAttempt).is(400, "clock", `"field":"request_id"`)
	}
	send(t, increment, "", seriesKey(1, time.Now().Add(-time.Minute), 0), laterAttempt).is(200, `"count":1}`)
}

// insertKeyAt returns the header for an insert without a receipt.
func insertKeyAt(at time.Time) string {
	var random [10]byte
	_, _ = rand.Read(random[:])
	return fmt.Sprintf("Idempotency-Key: ringd-series-%012x%x", at.UnixMilli(), random)
}

func TestARetriedInsertOfASeriesGetsTheSameKey(t *testing.T) {
	for _, bucketType := range []string{"default", "strict"} {
		keys, now := "/v1/types/"+bucketType+"/buckets/"+fresh()+"/keys", time.Now()
		id := insertKeyAt(now)
		key := send(t, "POST "+keys, "mine", id, laterAttempt).is(201).field("key")
		equal(t, "the key begins with the time", strings.HasPrefix(key, fmt.Sprintf("%012x", now.UnixMilli())), true)
		retry := func() {
			t.Helper()
			equal(t, "the key of a retry", send(t, "POST "+keys, "mine", id, laterAttempt).is(201).field("key"), key)
		}
		retry()
		send(t, "PUT "+keys+"/"+key, "other").is(204)
		retry()
		send(t, "GET "+keys+"/"+key, "").isExactly(200, "other")
		send(t, "DELETE "+keys+"/"+key, "").is(204)
		retry()
		send(t, "GET "+keys+"/"+key, "").is(404)
		send(t, "POST "+keys+"?w=9", "mine", id, laterAttempt).is(400, `"maybe_applied":true`)
	}
}

func TestAnInsertOfASeriesNeedsTheMembersTimeAndALongName(t *testing.T) {
	insert := "POST /v1/buckets/" + fresh() + "/keys"
	for _, gap := range []time.Duration{-time.Minute, 30 * time.Second} {
		send(t, insert, "v", insertKeyAt(time.Now().Add(gap)), firstAttempt).is(400, "clock", `"maybe_applied":false`)
	}
	late := insertKeyAt(time.Now().Add(-time.Second))
	send(t, insert, "v", late, firstAttempt).is(400, "send it again", `"field":"Idempotency-Key"`)
	send(t, insert, "v", late, laterAttempt).is(201)
	send(t, insert, "v", seriesKey(1, time.Now(), 0), firstAttempt).is(400, "20 random hex digits")
}
