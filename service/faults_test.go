package service_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/ringd/ringd/client"
)

// keysAt returns keys of entities of accounts that are in the memory of a member. Their N is 1. It calls
// each entity in two ways, because a member also runs the entities of another one that it takes for silent.
func keysAt(t *testing.T, member string, n int) (keys []string) {
	t.Helper()
	patiently.Until(t, "enough entities run at "+member, func() bool {
		for range 4 {
			key, c := newKey(), clientOf(member)
			if len(keys) < n && accounts.read(t, remote, key).Member == member && accounts.call(t, c, key, script{Add: 1}).Member == member {
				keys = append(keys, key)
			}
		}
		return len(keys) == n
	})
	return keys
}

// The member of some entities is cut off while second copies change their states. It keeps its copies in memory.
func TestTwoCopiesOfAStrictEntity(t *testing.T) {
	keys := keysAt(t, "m1", 7)
	racing, racingAtMostOnce, read, refused, panicking, repeated, readInTheCut := keys[0], keys[1], keys[2], keys[3], keys[4], keys[5], keys[6]
	first, second, id := clientOf("m1"), clientOf("m2"), idFrom(time.Now())
	h, hAtMostOnce := newHold(t), newHold(t)
	race := accounts.begin(t, first, racing, script{Hold: h.name, Add: 100}, once)
	raceAtMostOnce := accounts.begin(t, first, racingAtMostOnce, script{Hold: hAtMostOnce.name, Add: 100}, client.Deliver(client.AtMostOnce))
	h.awaitArrivals(t, 1)
	hAtMostOnce.awaitArrivals(t, 1)

	heal := cut(t, "m1")
	for _, key := range keys {
		if r, err := accounts.do.Call(patient(t), second, key, script{Add: 10}, once, id); err != nil || r.N != 11 {
			t.Fatalf("the second copy answers %d, %v", r.N, err)
		}
	}
	soon, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
	defer cancel()
	if r, err := accounts.do.Call(soon, first, readInTheCut, script{}); err == nil {
		t.Errorf("the copy that is cut off has answered %d", r.N)
	}
	heal()
	h.release()
	hAtMostOnce.release()

	t.Run("the loser repeats its call", func(t *testing.T) {
		if r, err := race(); err != nil || r.N != 111 || h.arrivals.Load() < 2 {
			t.Errorf("the call gets %d, %v, after %d runs", r.N, err, h.arrivals.Load())
		}
		wantN(t, accounts.read(t, second, racing), 111)
	})
	t.Run("the loser does not repeat a call at most once", func(t *testing.T) {
		_, err := raceAtMostOnce()
		if !errors.Is(err, client.ErrAborted) && !errors.Is(err, client.ErrUnknown) || hAtMostOnce.arrivals.Load() != 1 {
			t.Errorf("the call gets %v, after %d runs", err, hAtMostOnce.arrivals.Load())
		}
		wantN(t, accounts.read(t, second, racingAtMostOnce), 11)
	})
	t.Run("a stale copy does not answer", func(t *testing.T) {
		wantN(t, accounts.read(t, first, read), 11)
		_, err := accounts.do.Call(patient(t), first, refused, script{End: "refuse"})
		wantError(t, err, errRefused, "at 11:")
		wantN(t, accounts.call(t, first, panicking, script{PanicAt: 1}), 11)
	})
	t.Run("a stale copy does not run the call of the other copy again", func(t *testing.T) {
		if r, err := accounts.do.Call(patient(t), first, repeated, script{Add: 10}, once, id); err != nil || r.N != 11 {
			t.Errorf("the call gets %d, %v", r.N, err)
		}
		wantN(t, accounts.read(t, first, repeated), 11)
	})
}

func TestEntitiesAndTimersOutliveTheirMember(t *testing.T) {
	keys, id := keysAt(t, "m2", 2), idFrom(time.Now())
	if _, err := accounts.do.Call(patient(t), remote, keys[0], script{Add: 10}, once, id); err != nil {
		t.Fatal(err)
	}
	accounts.call(t, remote, keys[1], script{Timers: map[string]time.Duration{"later": time.Second}})
	stop(t, "m2")

	if r, err := accounts.do.Call(patient(t), remote, keys[0], script{Add: 10}, once, id); err != nil || r.N != 11 {
		t.Errorf("the repeated call gets %d, %v", r.N, err)
	}
	wantN(t, accounts.call(t, remote, keys[0], script{Add: 1}), 12)
	// The test reads the store, so that only the timer brings the entity back.
	patiently.Until(t, "the timer has fired", func() bool { return len(stored(t, keys[1]).Fired) > 0 })
	if r := accounts.read(t, remote, keys[1]); r.N != 1 || !slices.Equal(r.Fired, []string{"later"}) {
		t.Errorf("the entity reports %+v", r)
	}
}

func TestAServiceWithoutAMemberIsUnavailable(t *testing.T) {
	key := newKey()
	forgetful.call(t, remote, key, script{Add: 1})
	heal := cut(t, gateway)
	patiently.Until(t, "the member says that the service can't be reached", func() bool {
		soon, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
		defer cancel()
		_, err := forgetful.do.Call(soon, clientOf("m1"), key, script{Add: 1}, once)
		return errors.Is(err, client.ErrUnavailable)
	})
	heal()
	wantN(t, forgetful.read(t, clientOf("m1"), key), 1)
}
