package queue

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
)

type request = Request[string, int]

// join queues a request for the keys that are the letters of a word.
func join(q *Queue[string, int], letters string, shares bool) *request {
	r := &request{Keys: strings.Split(letters, ""), Shares: shares, Notify: func() {}}
	q.Join(r)
	return r
}

func expect(t *testing.T, requests []*request, want ...Status) {
	t.Helper()
	for i, r := range requests {
		if r.Status() != want[i] {
			t.Errorf("request %d has the status %d, want %d", i, r.Status(), want[i])
		}
	}
}

func TestABatchTakesWhatWaitsOnlyForIt(t *testing.T) {
	var q Queue[string, int]
	first := join(&q, "ab", true)
	join(&q, "z", true)
	all := []*request{join(&q, "a", true), join(&q, "b", true), join(&q, "abc", true), join(&q, "cz", true), join(&q, "b", false), join(&q, "b", true)}
	all[1].Deadline = time.Unix(1, 0)
	q.End(first, nil, nil)
	all = append(all, join(&q, "a", true))
	expect(t, all, Following, Leading, Following, Waiting, Waiting, Waiting, Waiting)
	q.End(all[1], all[2:3], all[:1])
	expect(t, all, Waiting, Done, Leading, Waiting, Waiting, Waiting, Waiting)
	q.End(all[2], nil, nil)
	expect(t, all, Leading, Done, Done, Waiting, Leading, Waiting, Following)
}

func TestABatchIsBounded(t *testing.T) {
	for ownKeys, want := range map[int]int{0: BatchRequestsMax, 9: (BatchKeysMax - 1) / 9} {
		var q Queue[string, int]
		first, letter := join(&q, "a", true), 'z'
		var all []*request
		for range 2 * BatchRequestsMax {
			letters := "a"
			for range ownKeys {
				letter++
				letters += string(letter)
			}
			all = append(all, join(&q, letters, true))
		}
		q.End(first, nil, nil)
		if got := len(all[0].Batch()); got != want {
			t.Errorf("with %d keys of their own, %d requests form a batch, want %d", ownKeys, got, want)
		}
	}
}

func TestEveryRequestEndsAndNoKeyHasTwoReservations(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		var q Queue[string, int]
		var open []*request
		for step := 0; step < 100 || len(open) > 0; step++ {
			leaders := slices.DeleteFunc(slices.Clone(open), func(r *request) bool { return r.Status() != Leading })
			checkReservations(t, leaders)
			switch n := random.IntN(10); {
			case step < 100 && (n < 6 || len(open) == 0):
				letters := []byte{'a' + byte(random.IntN(5)), 'a' + byte(random.IntN(5))}
				open = append(open, join(&q, string(letters), random.IntN(4) > 0))
			case len(leaders) == 0:
				t.Fatalf("seed %d: %d requests wait for nobody", seed, len(open))
			case n == 6:
				q.Leave(open[random.IntN(len(open))])
			default:
				leader := leaders[random.IntN(len(leaders))]
				var fates [3][]*request
				for _, r := range leader.Batch() {
					fate := random.IntN(len(fates))
					fates[fate] = append(fates[fate], r)
				}
				q.End(leader, fates[0], fates[1])
			}
			open = slices.DeleteFunc(open, func(r *request) bool { return r.Status() == Done || r.Status() == Left })
		}
		if len(q.lines) > 0 {
			t.Fatalf("seed %d: the empty queue keeps %d keys", seed, len(q.lines))
		}
	}
}

func checkReservations(t *testing.T, leaders []*request) {
	t.Helper()
	users := make(map[string]*request)
	for _, leader := range leaders {
		for _, r := range leader.Batch() {
			if !r.Shares && len(leader.Batch()) > 1 {
				t.Fatal("a batch has a request that does not share")
			}
			for _, key := range r.Keys {
				if users[key] != nil && users[key] != leader {
					t.Fatalf("two reservations have the key %s", key)
				}
				users[key] = leader
			}
		}
	}
}
