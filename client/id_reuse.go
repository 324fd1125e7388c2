package client

import (
	"context"
	"crypto/sha256"
	"fmt"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/base/idreuse"
	"github.com/ringd/ringd/replica/causal"
)

// Derive returns the id for one step of the request id, such as "charge" or "refund". The result
// depends only on id and name, and has the time of id. The zero id stays zero.
func (id RequestID) Derive(name string) RequestID {
	if id == (RequestID{}) {
		return id
	}
	sum := sha256.Sum256(append(id[:], name...))
	derived := causal.NewRequestID(causal.RequestID(id).Time(), [10]byte(sum[:]))
	if derived.IsInSeries() {
		derived[len(derived)-1]++
	}
	return RequestID(derived)
}

// sendGuarded is like Client.send, but refuses a write of a service's handler that the cluster would
// mistake for a retry of the handler's earlier write.
func (c *Client) sendGuarded(ctx context.Context, op operation, guard *idreuse.Guard) (*ringdv1.PipelineResponse, error) {
	undo, ok := guard.Claim(op.head().id, effectsOf(op))
	if !ok {
		refusal := invalid("request_id",
			"was used by this handler for another request to the same key or entity, so this one would count as a retry, "+
				"and have no effect: give each request its own id, with e.RequestID().Derive(name)")
		op.head().annotate(refusal)
		return nil, refusal
	}
	response, err := c.send(ctx, op)
	if err != nil {
		undo()
	}
	return response, err
}

// effectsOf describes what a write does to each target that recognises retries by their request id.
// Outside a transaction, it leaves out contexts and expiries, because a retry may compute them again.
func effectsOf(op operation) map[string][]byte {
	h := op.head()
	key := fmt.Sprintf("%q %q %q", h.key.bucketType, h.key.bucket, h.key.key)
	effects := make(map[string][]byte)
	switch op := op.(type) {
	case *callOp:
		if op.request.Delivery == ringdv1.Delivery_DELIVERY_EXACTLY_ONCE && h.key.partition == nil {
			entity := fmt.Sprintf("entity %q %q", h.key.bucket, h.key.key)
			effects[entity] = fmt.Appendf(nil, "%q %s", op.request.Method, op.request.Body)
		}
	case *putOp:
		effects[key] = fmt.Appendf(nil, "put %s", op.value)
	case *patchOp:
		effects[key] = fmt.Appendf(nil, "patch %s", op.value)
	case *insertOp:
		effects["prefix "+key] = op.value
	case *deleteOp:
		effects[key] = []byte("delete")
	case *transactOp:
		effects[key] = appendMessage(nil, &ringdv1.TransactRequest{Operations: op.request.Operations})
	case *updateOp:
		for _, c := range op.changes {
			// Each field of a map and each element of a set is stored by itself.
			part := fmt.Sprintf("%s %q %q", key, appendMessage(nil, &ringdv1.Change{Fields: c.GetFields()}), elementOf(c))
			effects[part] = appendMessage(effects[part], &ringdv1.Change{Change: c.GetChange()})
		}
	}
	return effects
}

// elementOf returns the element that c adds to a set or removes from it.
func elementOf(c *ringdv1.Change) []byte {
	if added := c.GetAdd(); added != nil {
		return added
	}
	return c.GetRemove()
}

func appendMessage(to []byte, m proto.Message) []byte {
	to, _ = proto.MarshalOptions{Deterministic: true}.MarshalAppend(to, m) // sending the request reports the error
	return to
}
