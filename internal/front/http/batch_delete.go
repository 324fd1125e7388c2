package http

import (
	"cmp"
	"net/http"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/replica"
)

var batchDeleteRoutes = []route{{
	id:        "batchDelete",
	summary:   "Delete many keys",
	method:    http.MethodPost,
	path:      "buckets/{bucket}/batch/delete",
	typed:     true,
	writes:    true,
	params:    resendableParams,
	body:      bodySpec{deleteBatch{}, jsonLimit},
	serve:     batchDelete,
	responses: []responseSpec{{status: http.StatusOK, doc: "The outcome of each item.", content: deleteResults{}}},
}}

type deleteBatch struct {
	Items []deleteItem `json:"items"`
}

type deleteItem struct {
	Key            *textOrNumber `json:"key,omitempty" doc:"A whole number is taken too, and stands for its digits."`
	KeyB64         []byte        `json:"key_b64,omitempty"`
	Context        *string       `json:"context,omitempty" doc:"The context of the read whose values are deleted. Without it, all values are. For a strict key, it implies if_match."`
	IfMatch        bool          `json:"if_match,omitempty" doc:"The deletion is refused if the key has changed since the read of the context. Only for strict bucket types."`
	IfExists       bool          `json:"if_exists,omitempty" doc:"The deletion is refused if the key has no value. Only for strict bucket types."`
	IdempotencyKey string        `json:"idempotency_key,omitempty" doc:"As the header Idempotency-Key, which counts for the items without this field."`
}

// translate converts a batch item to the same request that an individual DELETE would produce.
func (item *deleteItem) translate(x *requestState) (*ringdv1.DeleteRequest, error) {
	o := x.options
	key, errKey := bytesOf("key", item.Key, item.KeyB64)
	var errID error
	o.requestID, errID = x.keyOfItem(item.IdempotencyKey)
	if err := cmp.Or(errKey, errID, o.setCondition(item.Context, item.IfMatch, item.IfExists)); err != nil {
		return nil, err
	}
	return o.delete(x.keyNamed(key))
}

// setCondition sets the write's context and condition from the fields of a batch item. They
// correspond to the headers Ringd-Context and If-Match.
func (o *requestOptions) setCondition(context *string, ifMatch, ifExists bool) (err error) {
	switch {
	case ifExists && (context != nil || ifMatch):
		return replica.Invalid("if_exists",
			"can't be combined with context or if_match, because if_exists matches whatever value the key has")
	case ifExists:
		o.ifMatch = []byte(ringdv1.AnyValue)
	case context != nil:
		o.context, err = parseContext(*context)
		if err != nil {
			return wrongValue("context", *context, err)
		}
		if ifMatch {
			o.ifMatch = o.context
		}
	case ifMatch:
		return replica.Invalid("if_match", "needs the context of a read, but the field context is missing")
	}
	return nil
}

type deleteResults struct {
	Results []deleteResult `json:"results"`
}

// deleteResult is the result for one key of a batch delete. Either Error or Context is set.
type deleteResult struct {
	Context *string  `json:"context,omitempty" doc:"The key's context after the deletion. It may be empty."`
	Error   *problem `json:"error,omitempty"`
}

func batchDelete(x *requestState) (err error) {
	var given deleteBatch
	if err := x.decodeBody(&given); err != nil {
		return err
	}
	batch := &ringdv1.BatchDeleteRequest{Requests: make([]*ringdv1.DeleteRequest, len(given.Items))}
	for i := range given.Items {
		batch.Requests[i], err = given.Items[i].translate(x)
		if err != nil {
			return wrongItem(i, err)
		}
	}
	deleted, err := do[*ringdv1.BatchDeleteResponse](x, batch)
	if err != nil {
		return err
	}
	out := deleteResults{make([]deleteResult, len(deleted.Results))}
	for i, result := range deleted.Results {
		if result.Error != nil {
			out.Results[i].Error = x.problemOfDetail(result.Error)
		} else {
			out.Results[i].Context = new(contextText(result.Response.Context))
		}
	}
	return x.sendJSON(http.StatusOK, out)
}
