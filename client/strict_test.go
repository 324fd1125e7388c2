package client_test

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/ringd/ringd/client"
)

const (
	lostAnswer     = `error{code:14 maybe_applied:true}`
	precondition   = `error{code:9}`
	refusedForGood = `error{code:9 final:true}`
	forgotten      = `error{code:4 maybe_applied:true had_no_effect:true}`
)

// withStrict runs body with the bucket "b" of the strict type "t". The client has not learnt that the type is strict.
func withStrict(t *testing.T, body func(t *testing.T, f *cluster, b *client.Bucket)) {
	t.Helper()
	with(t, 3, func(t *testing.T, f *cluster) {
		f.describe = func(*member) (bool, error) { return true, nil }
		c := f.client(t, nil)
		defer c.Close()
		body(t, f, c.BucketType("t").Bucket("b"))
	})
}

func TestStrictWritesAfterALostAnswer(t *testing.T) {
	const match = `context:"c" if_match:true`
	ifMatch, once := client.IfMatch(client.Context("c")), client.Deliver(client.ExactlyOnce)
	put := func(opts ...client.PutOption) func(context.Context, *client.Bucket) error {
		return func(ctx context.Context, b *client.Bucket) error { return errOf(b.Put(ctx, "k", nil, opts...)) }
	}
	remove := func(opts ...client.DeleteOption) func(context.Context, *client.Bucket) error {
		return func(ctx context.Context, b *client.Bucket) error { return errOf(b.Delete(ctx, "k", opts...)) }
	}
	first, again := `put{`+match+` options{}}`, `put{`+match+` options{repeated:true}}`
	for name, c := range map[string]struct {
		call  func(context.Context, *client.Bucket) error
		steps []string
		want  error
	}{
		"unconditional":          {put(), []string{"*", lostAnswer}, client.ErrUnknown},
		"if absent":              {put(client.IfAbsent()), []string{"*", lostAnswer}, client.ErrUnknown},
		"if match without value": {put(client.IfMatch(client.Context{})), []string{"*", lostAnswer}, client.ErrUnknown},
		"delete":                 {remove(), []string{`get{head:true r{symbol:QUORUM}}`, `get{context:"c" found:true siblings{version:1}}`, `delete{options{}}`, lostAnswer}, client.ErrUnknown},
		"put with a context":     {put(client.Replaces(client.Context("c"))), []string{first, lostAnswer, again, "put{}"}, nil},
		"delete with a context": {
			remove(client.Replaces(client.Context("c"))),
			[]string{`delete{` + match + ` options{}}`, lostAnswer, `delete{` + match + ` options{repeated:true}}`, "delete{}"},
			nil,
		},
		"certainly not applied":   {put(), []string{"*", unavailable, "*", "put{}"}, nil},
		"exactly once":            {put(once), []string{"*", lostAnswer, "*", "put{}"}, nil},
		"exactly once, if absent": {put(once, client.IfAbsent()), []string{"*", lostAnswer, "*", precondition}, client.ErrUnknown},
		"if match, applied":       {put(ifMatch), []string{first, lostAnswer, again, "put{}"}, nil},
		"if match, refused":       {put(ifMatch), []string{first, lostAnswer, again, precondition}, client.ErrPrecondition},
		"if match, no doubt":      {put(ifMatch), []string{first, unavailable, first, precondition}, client.ErrPrecondition},
		"if match, forgotten":     {put(ifMatch), []string{first, lostAnswer, again, timedOut, again, timedOut, again, timedOut}, client.ErrUnknown},
		"if match, caller's id":   {put(ifMatch, client.WithRequestID(client.NewRequestID())), []string{again, "put{}"}, nil},
		"exactly once, refused for good": {
			put(once, client.IfAbsent()),
			[]string{"*", lostAnswer, `put{if_absent:true options{delivery:DELIVERY_EXACTLY_ONCE repeated:true}}`, refusedForGood},
			client.ErrPrecondition,
		},
		"if match, caller's id, forgotten": {
			put(ifMatch, client.WithRequestID(client.NewRequestID())),
			slices.Repeat([]string{again, forgotten}, 3),
			client.ErrUnknown,
		},
		"delete if match": {
			remove(ifMatch),
			[]string{`delete{` + match + ` options{}}`, lostAnswer, `delete{` + match + ` options{repeated:true}}`, precondition},
			client.ErrPrecondition,
		},
	} {
		t.Run(name, func(t *testing.T) {
			withStrict(t, func(t *testing.T, f *cluster, b *client.Bucket) {
				s := &script{t: t}
				f.setHook(s.answer)
				s.expect(c.steps...)
				began := time.Now()
				is(t, c.call(t.Context(), b), c.want)
				if len(slices.Compact(s.ids)) != 1 || time.Since(began) > time.Second {
					t.Errorf("the call took %v, with the ids %v", time.Since(began), s.ids)
				}
				s.expect()
			})
		})
	}
}

func TestStrictBatchAfterLostAnswers(t *testing.T) {
	withStrict(t, func(t *testing.T, f *cluster, b *client.Bucket) {
		var sent sync.Map
		f.setHook(func(_ context.Context, _ *member, r *request) *response {
			if _, again := sent.LoadOrStore(string(r.GetPut().Key.Key), true); !again {
				return parse(new(response), lostAnswer)
			}
			if !r.GetPut().IfMatch || !r.GetPut().Options.Repeated {
				t.Errorf("sent again: %v", r)
			}
			return parse(new(response), `put{version:7}`)
		})
		items := make([]client.PutItem, 26)
		for i := range items {
			if items[i].Key = string(rune('a' + i)); i%2 == 1 {
				items[i].Options = []client.PutOption{client.IfMatch(client.Context("c"))}
			}
		}
		for i, r := range b.BatchPut(t.Context(), items) {
			if i%2 == 1 {
				same(t, results(r.Written.Version, r.Err), uint64(7), nil)
			} else if e := details(t, r.Err); e.Code != client.CodeUnknown || !e.MaybeApplied || e.Attempts != 1 {
				t.Errorf("an unconditional put: %+v", e)
			}
		}
	})
}

// firstOwner returns the member that gets the requests for the key "k".
func firstOwner(t *testing.T, f *cluster, b *client.Bucket) *member {
	is(t, errOf(b.Get(t.Context(), "k")), client.ErrNotFound)
	return f.members[f.log()[len(f.log())-1].member]
}

func TestStrictKeyAtASilentOwner(t *testing.T) {
	withStrict(t, func(t *testing.T, f *cluster, b *client.Bucket) {
		firstOwner(t, f, b).pause()
		is(t, errOf(b.Put(t.Context(), "k", nil)), client.ErrUnknown)
		if n := len(f.log()); n != 2 {
			t.Fatalf("the put was sent %d times", n-1)
		}
		for range 30 { // long enough for several suspicions to end
			is(t, errOf(b.Put(t.Context(), "k", nil)), nil)
			time.Sleep(time.Second)
		}
	})
	t.Run("before the write was sent", func(t *testing.T) {
		withStrict(t, func(t *testing.T, f *cluster, b *client.Bucket) {
			c := f.client(t, nil)
			defer c.Close()
			firstOwner(t, f, b).pause()
			began := time.Now()
			is(t, errOf(c.BucketType("t").Bucket("b").Put(t.Context(), "k", nil)), nil)
			if took := time.Since(began); took > time.Second {
				t.Errorf("the put took %v", took)
			}
		})
	})
}

func TestFirstAttemptLosesAgainstItsHedge(t *testing.T) {
	withStrict(t, func(t *testing.T, f *cluster, b *client.Bucket) {
		var attempts atomic.Int32
		f.setHook(func(ctx context.Context, m *member, r *request) *response {
			switch attempts.Add(1) {
			case 1:
				return after(300*time.Millisecond, precondition)(ctx, m, r)
			case 2:
				return after(time.Second, lostAnswer)(ctx, m, r)
			}
			return parse(new(response), `put{version:7}`)
		})
		w, err := b.Put(t.Context(), "k", nil, client.IfMatch(client.Context("c")))
		same(t, results(w.Version, err), uint64(7), nil)
	})
}

func TestStrictRequestsWaitForASlowOwner(t *testing.T) {
	withStrict(t, func(t *testing.T, f *cluster, b *client.Bucket) {
		f.setHook(after(0, `get{found:true siblings{version:7}}`))
		o, err := b.Get(t.Context(), "k") // the version shows that the type is strict
		same(t, results(o.Version, err), uint64(7), nil)
		var puts atomic.Int32
		f.setHook(func(ctx context.Context, m *member, r *request) *response {
			if r.GetPut() == nil {
				return nil
			}
			puts.Add(1)
			return after(900*time.Millisecond, "put{}")(ctx, m, r)
		})
		time.AfterFunc(time.Millisecond, func() { _, _ = b.Get(t.Context(), "k") })
		is(t, errOf(b.Put(t.Context(), "k", nil, client.IfMatch(client.Context("c")))), nil)
		same(t, results(puts.Load()), int32(1))
	})
}

func TestLookupOfABucketType(t *testing.T) {
	withStrict(t, func(t *testing.T, f *cluster, b *client.Bucket) {
		var lookups atomic.Int32
		f.describe = func(*member) (bool, error) {
			if lookups.Add(1) <= 4 {
				return false, status.Error(codes.NotFound, "the type is new to this member")
			}
			return false, nil
		}
		s := &script{t: t}
		f.setHook(s.answer)
		s.expect("*", "put{}")
		is(t, errOf(b.Put(t.Context(), "k", nil)), nil)
		same(t, results(lookups.Load()), int32(0))
		for range 2 {
			s.expect("*", lostAnswer, "*", "put{}")
			is(t, errOf(b.Put(t.Context(), "k", nil)), nil)
			same(t, results(lookups.Load()), int32(5))
		}
	})
	t.Run("after a recovery", func(t *testing.T) {
		withStrict(t, func(t *testing.T, f *cluster, b *client.Bucket) {
			var strict atomic.Bool
			f.describe = func(*member) (bool, error) { return strict.Load(), nil }
			same(t, results(b.Strict(t.Context())), false, nil)
			strict.Store(true)
			f.serveRing(2, 1, 0)
			time.Sleep(time.Minute)
			same(t, results(b.Strict(t.Context())), true, nil)
		})
	})
}

// The fake members would carry out every write, as those of release 0.8 do.
func TestConditionsAreSentOnlyForStrictKeys(t *testing.T) {
	with(t, 3, func(t *testing.T, f *cluster) {
		var isStrict atomic.Bool
		f.describe = func(*member) (bool, error) { return isStrict.Load(), nil }
		c := f.client(t, nil)
		defer c.Close()
		ctx, read := t.Context(), client.IfMatch(client.Context("c"))
		typed := c.BucketType("t").Bucket("b")
		for _, b := range []*client.Bucket{c.Bucket("b"), typed} {
			puts := b.BatchPut(ctx, []client.PutItem{{Key: "a"}, {Key: "b"}}, client.IfAbsent())
			for i, err := range []error{
				errOf(b.Put(ctx, "k", nil, client.IfAbsent())),
				errOf(b.Put(ctx, "k", nil, client.IfExists())),
				errOf(b.Put(ctx, "k", nil, read)),
				errOf(b.Delete(ctx, "k", read)),
				errOf(b.Expire(ctx, "k", time.Hour)),
				errOf(b.ExpireAt(ctx, "k", time.Time{})),
				puts[0].Err,
				puts[1].Err,
				b.BatchDelete(ctx, []client.DeleteItem{{Key: "k"}}, client.IfExists())[0].Err,
			} {
				if e := details(t, err); e.Code != client.CodeInvalid || e.Field != "bucket_type" || e.MaybeApplied {
					t.Errorf("write %d to the type %s: %+v", i, b.Type(), e)
				}
			}
		}
		same(t, results(len(f.log())), 0)

		isStrict.Store(true) // the type was deleted, and created again
		is(t, errOf(typed.Put(ctx, "k", nil, client.IfAbsent())), nil)
	})
}

func TestStrictWritesNeedNoRead(t *testing.T) {
	withStrict(t, func(t *testing.T, f *cluster, b *client.Bucket) {
		s := &script{t: t}
		f.setHook(s.answer)
		same(t, results(b.Strict(t.Context())), true, nil)
		s.expect("delete{options{}}", "delete{}")
		is(t, errOf(b.Delete(t.Context(), "k")), nil)
		s.expect("put{options{}}", `error{code:5}`, "put{options{}}", "put{}") // the first member has not heard of the type
		is(t, errOf(b.Put(t.Context(), "k", nil, client.Overwrite())), nil)
		s.expect()
	})
}

// The client sets if_match itself: members of release 0.8 ignore the context of a strict key, and no
// member can tell an empty context from none.
func TestContextOfAStrictKeyIsSentAsACondition(t *testing.T) {
	scriptedType(t, true, func(t *testing.T, s *script, b *client.Bucket) {
		ctx := t.Context()
		for _, read := range []string{"c", ""} {
			replaces := client.Replaces(append(client.Context{}, read...))
			fields := `{context:"` + read + `" if_match:true options{}}`
			s.expect("put"+fields, precondition, "put"+fields, precondition)
			is(t, errOf(b.Put(ctx, "k", nil, replaces)), client.ErrPrecondition)
			is(t, b.BatchPut(ctx, []client.PutItem{{Key: "k"}}, replaces)[0].Err, client.ErrPrecondition)
			s.expect("delete"+fields, precondition, "delete"+fields, precondition)
			is(t, errOf(b.Delete(ctx, "k", replaces)), client.ErrPrecondition)
			is(t, b.BatchDelete(ctx, []client.DeleteItem{{Key: "k"}}, replaces)[0].Err, client.ErrPrecondition)
		}
		s.expect("put{if_match:true options{}}", precondition)
		is(t, errOf(b.Put(ctx, "k", nil, client.Replaces(nil))), client.ErrPrecondition)
	})
}

// A write that replaces whatever is there must not become conditional, if its read shows the key to be strict.
func TestReadBeforeAStrictWriteIsNoCondition(t *testing.T) {
	for op, write := range map[string]func(context.Context, *client.Bucket) error{
		"put": func(ctx context.Context, b *client.Bucket) error {
			return b.BatchPut(ctx, []client.PutItem{{Key: "k"}}, client.Overwrite())[0].Err
		},
		"delete": func(ctx context.Context, b *client.Bucket) error {
			return b.BatchDelete(ctx, []client.DeleteItem{{Key: "k"}})[0].Err
		},
	} {
		scriptedType(t, true, func(t *testing.T, s *script, b *client.Bucket) {
			s.expect(`get{head:true r{symbol:QUORUM}}`, `get{context:"c" found:true siblings{version:1}}`, op+"{options{}}", op+"{}")
			is(t, write(t.Context(), b), nil)
		})
	}
}

func TestShortStrictRequestGetsPastACutOffOwner(t *testing.T) {
	for _, timeout := range []time.Duration{250 * time.Millisecond, 750 * time.Millisecond, 1200 * time.Millisecond} {
		withStrict(t, func(t *testing.T, f *cluster, b *client.Bucket) {
			same(t, results(b.Strict(t.Context())), true, nil)
			firstOwner(t, f, b).setHook(func(ctx context.Context, m *member, r *request) *response {
				if r.GetPut() == nil {
					return nil
				}
				return after(timeout, timedOut)(ctx, m, r)
			})
			time.AfterFunc(time.Millisecond, func() { _, _ = b.Get(t.Context(), "k") }) // the owner is not silent
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			began := time.Now()
			is(t, errOf(b.Put(ctx, "k", nil, client.IfMatch(client.Context("c")))), nil)
			same(t, results(time.Since(began)), timeout/2)
		})
	}
}
