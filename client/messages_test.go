package client_test

import (
	"cmp"
	"context"
	"slices"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/ringd/ringd/client"
)

// Every option reaches the member, and every field of the response reaches the caller.
func TestFieldsOfPlainValues(t *testing.T) {
	scriptedType(t, true, func(t *testing.T, s *script, b *client.Bucket) {
		ctx, id, read := t.Context(), client.NewRequestID(), client.Context("read")
		const options = `options{w{number:3} pw{number:2} dw{number:0} sloppy:true delivery:DELIVERY_EXACTLY_ONCE}`
		const shown = `siblings{value:"v" value_size:9 content_type:"c" metadata{key:"a" value:"b"} modified_unix_ms:5 expiry_unix_ms:6} siblings{tombstone:true}`
		siblings := []client.Sibling{
			{Value: []byte("v"), Size: 9, ContentType: "c", Metadata: map[string]string{"a": "b"}, Modified: time.UnixMilli(5), Expiry: time.UnixMilli(6)},
			{Deleted: true, Modified: time.UnixMilli(0)},
		}
		w, pw, dw, sloppy, once := client.W(3), client.PW(2), client.DW(0), client.Sloppy(true), client.Deliver(client.ExactlyOnce)

		s.expect(`put{value:"v" context:"read" if_match:true return:RETURN_HEAD expiry_unix_ms:1 `+options+`}`, `put{context:"new" sibling_count:4 `+shown+`}`)
		got := results(b.Put(ctx, "k", []byte("v"), w, pw, dw, sloppy, once, client.WithRequestID(id), client.IfMatch(read), client.ReturnHead(), client.WithExpiry(time.Unix(0, 0))))
		same(t, append(got, s.ids), client.Written{Context: client.Context("new"), Siblings: siblings, SiblingCount: 4, RequestID: id}, nil, []string{id.String()})

		s.expect(`delete{context:"read" if_match:true `+options+`}`, `delete{context:"new"}`)
		got = results(b.Delete(ctx, "k", w, pw, dw, sloppy, once, client.WithRequestID(id), client.IfMatch(read)))
		same(t, append(got, s.ids), client.Written{Context: client.Context("new"), RequestID: id}, nil, []string{id.String()})

		for _, empty := range []client.Context{nil, {}} {
			s.expect(`delete{if_match:true options{}}`, `error{code:9}`)
			is(t, errOf(b.Delete(ctx, "k", client.IfMatch(empty))), client.ErrPrecondition)
		}

		s.expect(`update{changes{increment:1} `+options+`}`, `update{}`)
		is(t, b.Counter("k").Increment(ctx, 1, w, pw, dw, sloppy, once, client.WithRequestID(id)), nil)
		same(t, results(s.ids), []string{id.String()})

		s.expect(`get{r{symbol:ALL} pr{number:2} sloppy:true repair_blocking:false}`, `get{found:true context:"read" `+shown+`}`)
		got = results(b.Get(ctx, "k", client.R(client.All), client.PR(2), sloppy, client.RepairBlocking(false)))
		same(t, got, client.Object{Siblings: siblings, Context: read}, nil)
		is(t, errOf(client.Object{Siblings: siblings}.Value()), client.ErrSiblings)
		is(t, errOf(client.Object{Siblings: siblings[1:]}.Value()), client.ErrNotFound)

		s.expect(`get{r{number:4294967295}}`, `get{siblings{tombstone:true}}`)
		same(t, results(b.Get(ctx, "k", client.R(-9))), client.Object{Context: client.Context{}}, client.ErrNotFound)
	})
}

func TestOverwriteAtMember(t *testing.T) {
	scripted(t, func(t *testing.T, s *script, b *client.Bucket) {
		ctx := t.Context()
		s.expect(`overwrite{value:"v" options{}}`, timedOut, `overwrite{value:"v" options{resent:true}}`, `overwrite{sibling_count:1}`)
		w, err := b.Put(ctx, "k", []byte("v"), client.OverwriteAtMember())
		same(t, results(w.SiblingCount, err), 1, nil)
	})
}

// A delete without a context and an overwrite read the key once. All their attempts replace what that read found.
func TestWritesThatReadFirst(t *testing.T) {
	scripted(t, func(t *testing.T, s *script, b *client.Bucket) {
		ctx := t.Context()
		const look, strict = `get{head:true r{symbol:QUORUM}}`, `get{head:true r{symbol:QUORUM} sloppy:false}`
		for op, write := range map[string]func(client.WriteOption) error{
			"delete": func(o client.WriteOption) error { return errOf(b.Delete(ctx, "k", o)) },
			"put":    func(o client.WriteOption) error { return errOf(b.Put(ctx, "k", nil, o, client.Overwrite())) },
		} {
			attempt := op + `{context:"c" options{w{number:1}}}`
			s.expect(look, `get{context:"c"}`, attempt, timedOut, op+`{context:"c" options{w{number:1} resent:true}}`, op+`{}`)
			is(t, write(client.W(1)), nil)
			s.expect(strict, `get{context:"c" found:true}`, op+`{context:"c" options{delivery:DELIVERY_EXACTLY_ONCE}}`, op+`{}`)
			is(t, write(client.Deliver(client.ExactlyOnce)), nil)
			s.expect(look, denied)
			is(t, write(client.W(1)), client.ErrDenied)
		}
		s.expect(strict, `get{}`)
		is(t, errOf(b.Delete(ctx, "k", client.Sloppy(false))), nil)
		is(t, errOf(b.Delete(ctx, "k", client.Replaces(nil))), client.ErrInvalid)
		is(t, b.BatchDelete(ctx, []client.DeleteItem{{Key: "k"}}, client.Replaces(nil))[0].Err, client.ErrInvalid)
		s.expect(look, `get{}`, `put{options{}}`, `put{}`)
		is(t, errOf(b.Put(ctx, "k", nil, client.Overwrite())), nil)
		for _, o := range []client.PutOption{client.IfAbsent(), client.IfMatch(nil), client.Replaces(client.Context("c"))} {
			is(t, errOf(b.Put(ctx, "k", nil, o, client.Overwrite())), client.ErrInvalid)
		}
	})
}

// The context of a key that was never written covers nothing. A delete with it must leave later writes alone.
func TestDeleteWithTheContextOfAMissingKey(t *testing.T) {
	scripted(t, func(t *testing.T, s *script, b *client.Bucket) {
		s.expect(`get{}`, `get{}`)
		o, _ := b.Get(t.Context(), "k")
		is(t, errOf(b.Delete(t.Context(), "k", client.Replaces(o.Context))), nil)
	})
}

// writes has a function for each kind of write that needs only one request.
var writes = map[string]func(context.Context, *client.Bucket, client.WriteOption) error{
	"put": func(ctx context.Context, b *client.Bucket, o client.WriteOption) error {
		return errOf(b.Put(ctx, "k", nil, o))
	},
	"delete": func(ctx context.Context, b *client.Bucket, o client.WriteOption) error {
		return errOf(b.Delete(ctx, "k", o, client.Replaces(client.Context("c"))))
	},
	"increment": func(ctx context.Context, b *client.Bucket, o client.WriteOption) error {
		return b.Counter("k").Increment(ctx, 1, o)
	},
	"clear": func(ctx context.Context, b *client.Bucket, o client.WriteOption) error {
		return b.Set("k").Clear(ctx, o)
	},
}

// Every kind of write keeps its id and its unknown outcome across attempts, and is not retried if it is at-most-once.
func TestAttemptsOfEveryWrite(t *testing.T) {
	scripted(t, func(t *testing.T, s *script, b *client.Bucket) {
		for name, write := range writes {
			script := []string{"*", timedOut, "*", denied}
			if name == "increment" || name == "clear" { // a second attempt could have a second effect
				script = script[:2]
			}
			s.expect(script...)
			e := details(t, write(t.Context(), b, client.W(1)))
			same(t, results(e, e.MaybeApplied, s.ids), client.ErrUnknown, true, slices.Repeat([]string{e.RequestID.String()}, len(script)/2))
			s.expect("*", timedOut)
			is(t, write(t.Context(), b, client.Deliver(client.AtMostOnce)), client.ErrUnknown)
			s.expect("*", denied)
			is(t, write(t.Context(), b, client.W(1)), client.ErrDenied)
		}
	})
}

// A response of the wrong kind is neither an acknowledgement nor an empty result.
func TestResponseOfAnotherKind(t *testing.T) {
	with(t, 1, func(t *testing.T, f *cluster) {
		c := f.client(t, nil)
		defer c.Close()
		f.setHook(after(0, ``))
		for _, write := range writes {
			is(t, write(t.Context(), c.Bucket("b"), client.W(1)), client.ErrUnknown)
		}
		is(t, errOf(c.Bucket("b").Get(t.Context(), "k")), client.ErrInternal)
		is(t, errOf(c.Bucket("b").Counter("k").Value(t.Context())), client.ErrInternal)
	})
}

// Each put of a batch has its own options, context and result, even if puts before it fail early.
func TestItemsOfABatchStayApart(t *testing.T) {
	scripted(t, func(t *testing.T, s *script, b *client.Bucket) {
		item := func(value string, o ...client.PutOption) client.PutItem {
			return client.PutItem{Key: "k", Value: []byte(value), Options: o}
		}
		const look = `get{head:true r{symbol:QUORUM}}`
		s.expect(look, denied, look, `get{context:"c"}`,
			`put{value:"1" options{w{number:1}}}`, `put{sibling_count:1}`,
			`put{value:"3" context:"c" options{w{number:2}}}`, `put{sibling_count:3}`)
		r := b.BatchPut(t.Context(), []client.PutItem{
			item("0", client.Overwrite(), client.IfAbsent()), item("1", client.W(1)), item("2", client.Overwrite()), item("3", client.Overwrite()),
		}, client.W(2))
		same(t, results(r[0].Err, r[1].Err, r[2].Err, r[3].Err), client.ErrInvalid, nil, client.ErrDenied, nil)
		same(t, results(r[1].Written.SiblingCount, r[3].Written.SiblingCount, s.ids), 1, 3, []string{r[1].Written.RequestID.String(), r[3].Written.RequestID.String()})

		s.expect("*", timedOut, "*", denied)
		r = b.BatchPut(t.Context(), []client.PutItem{item("0", client.Deliver(client.AtMostOnce)), item("1")})
		same(t, results(r[0].Err, r[1].Err, details(t, r[0].Err).RequestID.String()), client.ErrUnknown, client.ErrDenied, s.ids[0])
	})
}

// A key that is too large for one answer is read in parts. The parts from a member that fails are discarded.
func TestGetInParts(t *testing.T) {
	scripted(t, func(t *testing.T, s *script, b *client.Bucket) {
		const get, first, second = `get{r{number:3}}`, `get{found:true context:"c" siblings{value:"1"}}`, `get{siblings{value:"2"}}`
		whole := client.Object{Context: client.Context("c"), Siblings: []client.Sibling{
			{Value: []byte("1"), Modified: time.UnixMilli(0)}, {Value: []byte("2"), Modified: time.UnixMilli(0)},
		}}
		s.expect(get, tooLarge, get, first, get, unavailable, get, first, get, second, get, ``)
		same(t, results(b.Get(t.Context(), "k", client.R(3))), whole, nil)
		s.expect(get, denied, get, tooLarge, get, first, get, second, get, ``)
		r := b.BatchGet(t.Context(), []string{"k", "k"}, client.R(3))
		same(t, results(r[0].Err, r[1].Object, r[1].Err), client.ErrDenied, whole, nil)
		s.expect("*", tooLarge, "*", first, "*", denied)
		same(t, results(b.Get(t.Context(), "k")), client.Object{}, client.ErrDenied)
		s.expect("*", tooLarge, "*", `get{}`, "*", ``)
		is(t, errOf(b.Get(t.Context(), "k")), client.ErrNotFound)
		s.expect("*", tooLarge, "*", timedOut, "*", timedOut, "*", timedOut)
		e := details(t, errOf(b.Get(t.Context(), "k")))
		same(t, results(e, e.Attempts, e.MaybeApplied, e.Key), client.ErrUnknown, 3, false, "k")
	})
}

// Reading in parts may take any time while parts arrive, and fails once they stop.
func TestGetInPartsFromASlowMember(t *testing.T) {
	with(t, 1, func(t *testing.T, f *cluster) {
		c := f.client(t, nil)
		defer c.Close()
		part := after(20*time.Second, `get{found:true}`)
		steps := []hook{after(0, tooLarge), part, part, after(time.Hour, ``)}
		f.setHook(func(ctx context.Context, m *member, r *request) *response { return steps[len(f.log())-1](ctx, m, r) })
		began := time.Now()
		same(t, results(errOf(c.Bucket("b").Get(t.Context(), "k")), time.Since(began)), client.ErrUnknown, 70*time.Second)
	})
}

var errTooLarge = status.Error(codes.ResourceExhausted, "grpc: received message larger than max (5 vs. 4)")

// An error that comes from gRPC or a proxy leaves the outcome of a write unknown, unless a member's gRPC server
// refuses requests with it.
func TestErrorsOfGRPC(t *testing.T) {
	refused := map[codes.Code]error{codes.Unimplemented: client.ErrInvalid, codes.Unauthenticated: client.ErrDenied}
	outcomes := map[error]error{errTooLarge: client.ErrInvalid}
	for code := codes.Canceled; code <= codes.Unauthenticated; code++ {
		outcomes[status.Error(code, code.String())] = cmp.Or(refused[code], client.ErrUnknown)
	}
	for failure, want := range outcomes {
		with(t, 1, func(t *testing.T, f *cluster) {
			c := f.client(t, intercept(func(_ context.Context, method string, _ any) error {
				if method == "Put" {
					return failure
				}
				return nil
			}))
			defer c.Close()
			c.UseUnaryCalls()
			is(t, errOf(c.Bucket("b").Put(t.Context(), "k", nil)), want)
			if failure == errTooLarge { // it may be the answer that was too large
				is(t, errOf(c.Bucket("b").Put(t.Context(), "k", nil, client.ReturnBody())), client.ErrUnknown)
			}
		})
	}
}

// The text of an error says how many owners answered, and whether the write may have been applied.
func TestTextOfAnUnknownOutcome(t *testing.T) {
	e := &client.Error{Code: client.CodeUnknown, Needed: 2, Got: 1, MaybeApplied: true, Attempts: 3, Address: "a"}
	same(t, results(e.Error(), status.Code(e)),
		"outcome unknown: needed answers from 2 of the owners, got 1; it may have been applied (3 attempts, last at a)", codes.DeadlineExceeded)
}
