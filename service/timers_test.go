package service_test

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
)

func awaitFired(t *testing.T, key string, want ...string) report {
	t.Helper()
	patiently.Until(t, "the timers have fired", func() bool {
		s := stored(t, key)
		return s != nil && len(s.Fired) >= len(want)
	})
	r := accounts.read(t, remote, key)
	if !slices.Equal(r.Fired, want) {
		t.Errorf("the timers %q have fired, want %q", r.Fired, want)
	}
	return r
}

func TestTimersFireInOrderAndNotEarly(t *testing.T) {
	t.Parallel()
	key, began := newKey(), time.Now()
	accounts.call(t, remote, key, script{Timers: map[string]time.Duration{"moved": time.Hour, "far": time.Hour}})
	accounts.call(t, remote, key, script{
		Timers: map[string]time.Duration{"past": -time.Hour, "cancelled": -time.Minute, "moved": 300 * time.Millisecond}, Cancel: "cancelled",
	})
	awaitFired(t, key, "past", "moved")
	if took := time.Since(began); took < 300*time.Millisecond {
		t.Errorf("the timer has fired after %v", took)
	}
}

func TestATimerSetsItselfAgainAndLeavesNothingInTheIndex(t *testing.T) {
	t.Parallel()
	key := newKey()
	accounts.call(t, remote, key, script{Timers: map[string]time.Duration{"again": 0}})
	awaitFired(t, key, "again", "again", "again")
	index := remote.BucketType("service-timers").Bucket("accounts")
	patiently.Until(t, "the index has no wake-up of the entity", func() bool {
		for shard := range 32 {
			for element, err := range index.Set(strconv.Itoa(shard)).All(patient(t)) {
				if err != nil || strings.HasSuffix(element, key) {
					return false
				}
			}
		}
		return true
	})
}

func TestATimerThatFailsIsPostponedAndLetsOthersFire(t *testing.T) {
	t.Parallel()
	for name, failure := range map[string]int{"error": failsWithError, "panic": failsWithPanic, "large state": failsWithSize} {
		t.Run(name, func(t *testing.T) {
			key, began := newKey(), time.Now()
			accounts.call(t, remote, key, script{Add: failure, Timers: map[string]time.Duration{"broken": -time.Minute, "next": 0}})
			if r := awaitFired(t, key, "next"); r.Broken.Before(began.Add(9 * time.Second)) {
				t.Errorf("the timer that has failed is due at %v, and was set at %v", r.Broken, began)
			}
			accounts.call(t, remote, key, script{Delete: true})
		})
	}
}

// The restore goes through a member that does not run the service, and brings entities of every partition.
func TestRestoredTimersFireAtAllMembers(t *testing.T) {
	t.Parallel()
	const record = `{"ringd_entity":1,"state":{"N":5},"timers":{"t":2000},"wake":{"due":2000,"nonce":6}}`
	// In any other bucket, which has other grants, the same value is no entity.
	strayKey := newKey()
	strays := []*client.Bucket{remote.BucketType("services").Bucket("no-service"), remote.Bucket("accounts")}
	for _, b := range strays {
		if _, err := b.Put(patient(t), strayKey, []byte(record), client.Deliver(client.ExactlyOnce)); err != nil {
			t.Fatal(err)
		}
	}
	request := &ringdv1.RestoreRequest{BucketType: "services"}
	for range 5 * partitions {
		request.Records = append(request.Records, &ringdv1.Record{
			Key:      &ringdv1.Key{BucketType: "services", Bucket: []byte("accounts"), Key: []byte(newKey())},
			Siblings: []*ringdv1.Sibling{{Value: []byte(record)}},
		})
	}
	patiently.Until(t, "the entities are restored", func() bool {
		results, _, err := clientOf(gateway).Restore(patient(t), request)
		return err == nil && !slices.ContainsFunc(results, func(r client.RestoreResult) bool { return r.Err != nil })
	})
	for _, r := range request.Records {
		wantN(t, awaitFired(t, string(r.Key.Key), "t"), 5)
	}
	wantN(t, accounts.read(t, remote, strayKey), 0)
	for _, b := range strays {
		if o, err := b.Get(patient(t), strayKey); err != nil || string(o.Siblings[0].Value) != record {
			t.Errorf("the value outside the service's bucket is now %+v: %v", o, err)
		}
	}
}

func TestSetTimerNeedsAHandler(t *testing.T) {
	if _, err := census.do.Call(patient(t), remote, newKey(), script{Timers: map[string]time.Duration{"t": 0}}); err == nil {
		t.Error("a service without OnTimer has set a timer")
	}
}
