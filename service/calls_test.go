package service_test

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/service"
)

func TestAnEntityHandlesOneCallAtATime(t *testing.T) {
	key := newKey()
	var outcomes []func() (report, error)
	for _, member := range members {
		for _, c := range []*client.Client{remote, clientOf(member)} {
			outcomes = append(outcomes, accounts.begin(t, c, key, script{Add: 1}, once))
		}
	}
	var got []int
	for _, outcome := range outcomes {
		r, err := outcome()
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, r.N)
	}
	if slices.Sort(got); !slices.Equal(got, []int{1, 2, 3, 4, 5, 6, 7, 8, 9, 10}) {
		t.Errorf("the calls have counted %v", got)
	}
}

// stored returns the state that the store has for an entity of accounts, or nil.
func stored(t *testing.T, key string) *state {
	t.Helper()
	found, err := remote.BucketType("services").Bucket("accounts").Get(patient(t), key)
	if errors.Is(err, client.ErrNotFound) {
		return nil
	}
	var record struct{ State *state }
	if err == nil {
		err = json.Unmarshal(found.Siblings[0].Value, &record)
	}
	if err != nil {
		t.Fatal(err)
	}
	return record.State
}

func TestTheStateIsStoredBeforeTheAnswer(t *testing.T) {
	for _, delivery := range []client.Delivery{client.AtLeastOnce, client.AtMostOnce, client.ExactlyOnce} {
		err := settle(t, func(key string) error {
			r, err := accounts.do.Call(patient(t), remote, key, script{Add: 5}, client.Deliver(delivery))
			if err != nil {
				return err
			}
			if s := stored(t, key); r.N < 5 || s == nil || s.N < r.N {
				t.Errorf("delivery %d: the answer is %d, and the store has %+v", delivery, r.N, s)
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

func TestLookingAtAnEntityDoesNotCreateIt(t *testing.T) {
	key := newKey()
	wantN(t, accounts.read(t, remote, key), 0)
	if _, err := remote.BucketType("services").Bucket("accounts").Get(patient(t), key); !errors.Is(err, client.ErrNotFound) {
		t.Errorf("reading the entity's key: %v", err)
	}
}

func TestAFailedCallChangesNothing(t *testing.T) {
	for name, c := range map[string]struct {
		script script
		kind   error
		text   string
	}{
		"error":             {script{End: "refuse"}, errRefused, "at 8: the script refuses"},
		"deletion":          {script{End: "refuse", Delete: true}, errRefused, ""},
		"panic":             {script{End: "panic"}, client.ErrInternal, "has panicked"},
		"Goexit":            {script{End: "exit"}, client.ErrInternal, "has panicked"},
		"error that panics": {script{End: "nil error"}, client.ErrInternal, "has panicked"},
		"large state":       {script{Ballast: 1 << 20}, client.ErrInvalid, "value_bytes_max"},
		"large result":      {script{Padding: 16 << 20}, client.ErrInternal, "above the limit"},
	} {
		t.Run(name, func(t *testing.T) {
			c.script.Add, c.script.Timers = 7, map[string]time.Duration{"broken": time.Hour}
			var key string
			err := settle(t, func(fresh string) error {
				key = fresh
				accounts.call(t, remote, key, script{Add: 1})
				_, err := accounts.do.Call(patient(t), clientOf(gateway), key, c.script, once)
				return err
			})
			if wantError(t, err, c.kind, c.text); err != nil && strings.Contains(err.Error(), "secret") {
				t.Errorf("the caller is told the value of the panic: %v", err)
			}
			if r := accounts.call(t, remote, key, script{Add: 1}); r.N != 2 || !r.Broken.IsZero() {
				t.Errorf("the next call reports %+v", r)
			}
		})
	}
}

func TestACallThatTakesTooLongChangesNothing(t *testing.T) {
	t.Parallel()
	key := newKey()
	accounts.call(t, remote, key, script{Add: 1})
	soon, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
	defer cancel()
	_, err := accounts.do.Call(soon, remote, key, script{Add: 7, End: "late"})
	if !errors.Is(err, client.ErrUnknown) && !errors.Is(err, client.ErrUnavailable) { // unavailable if the handler has not begun
		t.Errorf("the error is %v", err)
	}
	wantN(t, accounts.read(t, remote, key), 1)
}

func TestAnErrorWithoutACodeIsNoOtherError(t *testing.T) {
	_, err := accounts.do.Call(patient(t), remote, newKey(), script{End: "fail"})
	if got, ok := errors.AsType[*client.CallError](err); !ok || *got != (client.CallError{Message: "plain"}) {
		t.Errorf("the error is %#v", err)
	}
	if errors.Is(err, errRefused) || errors.Is(err, &client.CallError{}) {
		t.Error("the error equals another one")
	}
}

func idFrom(at time.Time) client.WriteOption { return client.WithRequestID(idAt(at)) }

// idAt returns a request id that was drawn at the given time.
func idAt(at time.Time) client.RequestID {
	id := client.NewRequestID()
	copy(id[:6], binary.BigEndian.AppendUint64(nil, uint64(at.UnixMilli()))[2:])
	return id
}

func TestExactlyOnce(t *testing.T) {
	for _, s := range []scripted{accounts, forgetful, narrow} {
		t.Run(s.Name(), func(t *testing.T) {
			key, first, failing := newKey(), idFrom(time.Now()), idFrom(time.Now())
			repeat := func() {
				t.Helper()
				r, err := s.do.Call(patient(t), remote, key, script{Add: 1}, once, first)
				if err != nil || r.N != 1 {
					t.Errorf("the first call gets %d, %v", r.N, err)
				}
				_, err = s.do.Call(patient(t), remote, key, script{End: "refuse"}, once, failing)
				wantError(t, err, errRefused, "at 1:")
			}
			repeat()
			wantN(t, s.call(t, remote, key, script{Add: 10}), 11)
			repeat()
			wantN(t, s.call(t, remote, key, script{Delete: true}), 11)
			repeat()

			_, err := s.do.Call(patient(t), remote, key, script{Add: 1}, once, idFrom(time.Now().Add(-time.Hour)))
			wantError(t, err, client.ErrUnknown, "no longer remembers")
			err = settle(t, func(string) error {
				_, err := s.do.Call(patient(t), remote, key, script{Add: 1}, once, idFrom(time.Now().Add(time.Hour)))
				return err
			})
			wantError(t, err, client.ErrInvalid, "in the future")
			wantN(t, s.read(t, remote, key), 0)
		})
	}
}

func TestACallThatWasPushedOutOfTheMemoryIsRefused(t *testing.T) {
	key, first := newKey(), idFrom(time.Now().Add(-time.Second))
	if _, err := accounts.do.Call(patient(t), remote, key, script{Add: 1}, once, first); err != nil {
		t.Fatal(err)
	}
	for range 5 {
		if _, err := accounts.do.Call(patient(t), remote, key, script{Padding: 60 << 10}, once, idFrom(time.Now())); err != nil {
			t.Fatal(err)
		}
	}
	_, err := accounts.do.Call(patient(t), remote, key, script{Add: 1}, once, first)
	wantError(t, err, client.ErrUnknown, "no longer remembers")
	wantN(t, accounts.read(t, remote, key), 1)
}

func TestACallAtLeastOnceRunsAgainWithTheSameID(t *testing.T) {
	key, id := newKey(), idFrom(time.Now())
	for i := range 2 {
		if r, err := accounts.do.Call(patient(t), remote, key, script{Add: 1}, atLeastOnce, id); err != nil || r.N <= i {
			t.Errorf("call %d gets %d, %v", i, r.N, err)
		}
	}
}

func TestADefaultCallWorksWithALargeResultAndAWrongClock(t *testing.T) {
	for _, s := range []scripted{forgetful, caches} {
		key := newKey()
		wantN(t, s.call(t, remote, key, script{Add: 1, Padding: 65 << 10}), 1)
		for i, skew := range []time.Duration{time.Hour, -time.Hour} {
			id := idAt(time.Now().Add(skew))
			if r, err := s.do.Call(patient(t), remote, key, script{Add: 1}, client.WithNewRequestID(id)); err != nil || r.N != 2+i {
				t.Errorf("%s, with a clock that is off by %v: the call gets %d, %v", s.Name(), skew, r.N, err)
			}
		}
	}
}

// An entity remembers only 250 calls whose ids are in the future.
func TestDefaultCallsWorkFromAClockThatIsSecondsAhead(t *testing.T) {
	key := newKey()
	for i := range 260 {
		soon, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		r, err := caches.do.Call(soon, remote, key, script{Add: 1}, client.WithNewRequestID(idAt(time.Now().Add(55*time.Second))))
		cancel()
		if err != nil || r.N != i+1 {
			t.Fatalf("call %d gets %d, %v", i, r.N, err)
		}
	}
}

func TestDeleteRemovesTheStateAndTheTimers(t *testing.T) {
	key := newKey()
	accounts.call(t, remote, key, script{Add: 3, Timers: map[string]time.Duration{"broken": time.Hour}})
	accounts.call(t, remote, key, script{Add: 1, Delete: true})
	if r, s := accounts.read(t, remote, key), stored(t, key); r.N != 0 || !r.Broken.IsZero() || s != nil {
		t.Errorf("the entity reports %+v, and the store has %+v", r, s)
	}
	wantN(t, accounts.call(t, remote, key, script{Add: 1}), 1)
}

func TestAHandlerCallsOtherEntitiesButNotItsOwn(t *testing.T) {
	key, other := newKey(), newKey()
	accounts.call(t, remote, other, script{Add: 4})
	wantN(t, accounts.call(t, remote, key, script{Relay: other}), 4)
	_, err := accounts.do.Call(patient(t), remote, key, script{Relay: key})
	if err == nil || !strings.Contains(err.Error(), "can't call its own entity") {
		t.Errorf("the error is %v", err)
	}
}

func TestMistakesOfTheCallerAreNamed(t *testing.T) {
	for _, c := range []struct {
		service, key, method, body string
		option                     client.WriteOption
		field, text                string
	}{
		{service: "acounts", key: "k", method: "do", field: "service", text: "the cluster has: accounts, caches,"},
		{service: "", key: "k", method: "do", field: "service", text: "is empty"},
		{service: "accounts", key: "k", method: "od", field: "method", text: "it has: do"},
		{service: "accounts", key: "k", method: "list", field: "method", text: "is for all partitions"},
		{service: "accounts", key: "", method: "do", field: "key"},
		{service: "accounts", key: "k", method: "do", body: `{"Add": "one"}`, field: "body", text: "is not a valid argument for do"},
		{service: "accounts", key: "k", method: "do", body: `{`, field: "body"},
		{service: "accounts", key: "k", method: "do", body: `{"Add": 1, "add": 2}`, field: "body", text: "twice"},
		{service: "accounts", key: "k", method: "do", body: strings.Repeat(" ", 1<<20+1), field: "body", text: "value_bytes_max"},
		{service: "accounts", key: "k", method: "do", option: client.W(1), field: "options"},
		{service: "accounts", key: "k", method: "do", option: client.Deliver(9), field: "delivery"},
		{service: "carts", key: "k", method: "edit", option: once, field: "delivery", text: "its state merges"},
	} {
		for _, via := range []*client.Client{remote, clientOf(gateway)} {
			opts := slices.DeleteFunc([]client.WriteOption{c.option}, func(o client.WriteOption) bool { return o == nil })
			err := settle(t, func(string) error {
				_, err := via.Service(c.service).Call(patient(t), c.key, c.method, []byte(c.body), opts...)
				return err
			})
			wantError(t, err, client.ErrInvalid, c.text)
			if e, ok := errors.AsType[*client.Error](err); ok && !strings.HasSuffix(e.Field, c.field) {
				t.Errorf("%v blames the field %q, want %q", err, e.Field, c.field)
			}
		}
	}
}

func TestTypesThatDontFit(t *testing.T) {
	_, err := service.NewMethod[chan int, report]("accounts", "do").Call(patient(t), remote, newKey(), nil)
	wantError(t, err, client.ErrInvalid, "can't be encoded")
	_, err = service.NewMethod[script, int]("accounts", "do").Call(patient(t), remote, newKey(), script{})
	if err == nil || !strings.Contains(err.Error(), "was executed, but its result is not a valid int") {
		t.Errorf("the error is %v", err)
	}
}

func TestAValueThatDoesNotFitIsLeftAlone(t *testing.T) {
	for value, text := range map[string]string{
		`hello`:                                  "is not an entity record",
		`{"ringd_entity":3}`:                     "has the format 3",
		`{"ringd_entity":1,"state":{"N":"one"}}`: "does not fit",
	} {
		var key string
		states := remote.BucketType("services").Bucket("accounts")
		err := settle(t, func(fresh string) error {
			key = fresh
			if _, err := states.Put(patient(t), key, []byte(value), client.IfAbsent(), once); err != nil {
				return err
			}
			_, err := accounts.do.Call(patient(t), remote, key, script{Add: 1})
			return err
		})
		wantError(t, err, client.ErrInternal, text)
		if found, err := states.Get(patient(t), key); err != nil || string(found.Siblings[0].Value) != value {
			t.Errorf("the key has %v, %v", found, err)
		}
	}
}

func TestAServiceRefusesABucketTypeOfAnotherKind(t *testing.T) {
	err := settle(t, func(key string) error {
		_, err := misfiled.do.Call(patient(t), remote, key, script{})
		return err
	})
	wantError(t, err, client.ErrInternal, "created with --strict")
}

func TestACallRunsAtAMemberThatHasTheService(t *testing.T) {
	for _, via := range []*client.Client{remote, clientOf("m1"), clientOf(gateway)} {
		if r := forgetful.read(t, via, newKey()); r.Member != gateway {
			t.Errorf("a service of the gateway has run at %q", r.Member)
		}
		if r := accounts.read(t, via, newKey()); r.Member == gateway {
			t.Error("the gateway has run a service that it does not have")
		}
	}
}
