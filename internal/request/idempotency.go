package request

import (
	"context"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/txn/strict"
	"github.com/ringd/ringd/internal/format/callresult"
	"github.com/ringd/ringd/internal/request/idempotency"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// attempt carries out a call whose request has an idempotency key.
func (c *call) attempt() (proto.Message, error) {
	core, op := c.core, c.op
	run := func(ctx context.Context, r proto.Message) (proto.Message, error) {
		return op.run(&call{core: core, caller: CallerOf(ctx), op: op, ctx: ctx, request: r})
	}
	wrapped := idempotency.Operation{
		Method:       op.method,
		AnswerType:   op.answerType,
		Run:          run,
		AddsNothing:  op.class == writes && !c.mayGrow(),
		IsUnderQuota: c.isUnderQuota,
	}
	return core.idempotency.Do(c.ctx, wrapped, op.rangeOf(c.request), c.request.(proto.Message))
}

// requestTranslator adapts a Core to idempotency.Translator.
type requestTranslator struct{ core *Core }

// Translate implements idempotency.Translator.
func (rt requestTranslator) Translate(
	ctx context.Context, request proto.Message, id causal.RequestID,
) (w replica.Write, primary replica.Key, err error) {
	c := rt.core
	switch r := request.(type) {
	case *ringdv1.PutRequest:
		w, err = c.writeFrom(ctx, r)
	case *ringdv1.DeleteRequest:
		if r.IfMatch || len(r.Context) > 0 {
			// A delete without a causal context can't be translated yet. It gets its context later,
			// from the record stored for its idempotency key.
			w, err = c.deletionFrom(ctx, r)
		}
	case *ringdv1.OverwriteRequest:
		w, err = c.overwriteFrom(ctx, r)
	case *ringdv1.PatchRequest:
		w, err = c.patchFrom(ctx, r)
	case *ringdv1.InsertRequest:
		_, err = c.insertFrom(ctx, r, id)
	case *ringdv1.UpdateRequest:
		_, err = c.updateFrom(ctx, r)
	case *ringdv1.TransactRequest:
		var t *strict.Request
		if t, err = c.transactionFrom(ctx, r); err == nil {
			primary = t.Keys()[0]
		}
	}
	return w, primary, err
}

// Get implements idempotency.Translator.
func (rt requestTranslator) Get(ctx context.Context, r *ringdv1.GetRequest) (*ringdv1.GetResponse, error) {
	return rt.core.get(ctx, r)
}

// Call implements idempotency.Translator.
func (rt requestTranslator) Call(
	ctx context.Context, r *ringdv1.CallRequest,
) (_ proto.Message, hasOnlyRead bool, _ error) {
	answer, err := rt.core.callEntity(ctx, r)
	if err != nil {
		return nil, false, err
	}
	return callResponse(answer), !answer.Failed && answer.Code == callresult.CodeOnlyRead, nil
}
