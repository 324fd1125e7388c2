package http

import (
	"cmp"
	"fmt"
	"net/http"
	"sync"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/replica"
)

var batchRoutes = []route{
	{
		id:        "batchGet",
		summary:   "Read many keys",
		method:    http.MethodPost,
		path:      "buckets/{bucket}/batch/get",
		typed:     true,
		params:    with(readParams, paramJSON),
		body:      bodySpec{getBatch{}, jsonLimit},
		serve:     batchGet,
		responses: []responseSpec{{status: http.StatusOK, doc: "The outcome of each item.", content: getResults{}}},
	},
	{
		id:        "batchPut",
		summary:   "Write many keys",
		method:    http.MethodPost,
		path:      "buckets/{bucket}/batch/put",
		typed:     true,
		writes:    true,
		params:    resendableParams,
		body:      bodySpec{putBatch{}, jsonLimit},
		serve:     batchPut,
		responses: []responseSpec{{status: http.StatusOK, doc: "The outcome of each item.", content: putResults{}}},
	},
}

type getBatch struct {
	Items []getItem `json:"items"`
}

type getItem struct {
	Key    *textOrNumber `json:"key,omitempty" doc:"A whole number is taken too, and stands for its digits."`
	KeyB64 []byte        `json:"key_b64,omitempty"`
}

type getResults struct {
	Results []getResult `json:"results"`
}

// getResult is the result for one key of a batch read. Either Error or the other fields are set.
type getResult struct {
	Found    *bool     `json:"found,omitempty"`
	Context  *string   `json:"context,omitempty" doc:"A write with this context replaces all these siblings."`
	Siblings []sibling `json:"siblings,omitzero"`
	Error    *problem  `json:"error,omitempty"`
}

func batchGet(x *requestState) error {
	var given getBatch
	if err := x.decodeBody(&given); err != nil {
		return err
	}
	batch := &ringdv1.BatchGetRequest{Requests: make([]*ringdv1.GetRequest, len(given.Items))}
	for i, item := range given.Items {
		key, err := bytesOf("key", item.Key, item.KeyB64)
		if err != nil {
			return wrongItem(i, err)
		}
		batch.Requests[i] = x.options.get(x.keyNamed(key))
	}
	got, err := do[*ringdv1.BatchGetResponse](x, batch)
	if err != nil {
		return err
	}
	if err := x.reserveAnswer(proto.Size(got)); err != nil {
		return err
	}
	out := getResults{make([]getResult, len(got.Results))}
	for i, result := range got.Results {
		if r := result.Response; result.Error != nil {
			out.Results[i].Error = x.problemOfDetail(result.Error)
		} else {
			out.Results[i] = getResult{
				Found:    new(r.Found),
				Context:  new(contextText(r.Context)),
				Siblings: x.options.siblingsOf(r.Siblings),
			}
		}
	}
	return x.sendJSON(http.StatusOK, out)
}

// wrongItem returns the error that refuses a whole batch because one item is malformed.
func wrongItem(i int, err error) error {
	return replica.Invalid(fmt.Sprintf("items[%d]", i), "%v", err)
}

type putBatch struct {
	Items []putItem `json:"items"`
}

type putItem struct {
	Key    *textOrNumber `json:"key,omitempty" doc:"A whole number is taken too, and stands for its digits."`
	KeyB64 []byte        `json:"key_b64,omitempty"`
	storedValue
	Context        *string `json:"context,omitempty" doc:"The context of the read whose values the write replaces. Without it, the write replaces what is there. For a strict key, it implies if_match."`
	IfMatch        bool    `json:"if_match,omitempty" doc:"The write is refused if the key has changed since the read of the context. Only for strict bucket types."`
	IfAbsent       bool    `json:"if_absent,omitempty" doc:"The write is refused if the key has a value. Only for strict bucket types."`
	IfExists       bool    `json:"if_exists,omitempty" doc:"The write is refused if the key has no value. Only for strict bucket types."`
	IdempotencyKey string  `json:"idempotency_key,omitempty" doc:"As the header Idempotency-Key, which counts for the items without this field."`
}

// hasOnlyEmptyContext reports whether the item has an empty context, and no condition: see isEmptyContext.
func (item *putItem) hasOnlyEmptyContext() bool {
	if item.Context == nil || item.IfMatch || item.IfAbsent {
		return false
	}
	context, _ := parseContext(*item.Context) // translate reports the error
	return isEmptyContext(context)
}

// translate converts a batch item to the same request that an individual PUT would produce.
func (item *putItem) translate(x *requestState) (proto.Message, error) {
	o := x.options
	key, errKey := bytesOf("key", item.Key, item.KeyB64)
	value, contentType, errValue := item.parse(&o)
	var errID error
	o.requestID, errID = x.keyOfItem(item.IdempotencyKey)
	errContext := o.setCondition(item.Context, item.IfMatch, item.IfExists)
	if err := cmp.Or(errKey, errValue, errID, errContext); err != nil {
		return nil, err
	}
	o.ifAbsent = item.IfAbsent
	return o.put(x.keyNamed(key), value, contentType)
}

type putResults struct {
	Results []putResult `json:"results"`
}

// putResult is the result for one key of a batch write. Either Error or the other fields are set.
type putResult struct {
	Context      string   `json:"context,omitempty"`
	SiblingCount uint32   `json:"sibling_count,omitempty" doc:"How many siblings the key has now, equal ones included, if the member can tell."`
	Version      string   `json:"version,omitempty" doc:"The version of a strict key, in decimal."`
	Error        *problem `json:"error,omitempty"`
}

func batchPut(x *requestState) (err error) {
	var given putBatch
	if err := x.decodeBody(&given); err != nil {
		return err
	}
	requests := make([]proto.Message, len(given.Items))
	isStrict := sync.OnceValues(x.isStrict)
	for i := range given.Items {
		item := &given.Items[i]
		if item.hasOnlyEmptyContext() {
			if item.IfMatch, err = isStrict(); err != nil {
				return err
			}
		}
		requests[i], err = item.translate(x)
		if err != nil {
			return wrongItem(i, err)
		}
	}
	outcomes, err := x.session.Batch(x.context(), requests)
	if err != nil {
		return err
	}
	out := putResults{make([]putResult, len(outcomes))}
	for i, o := range outcomes {
		if put, _ := o.Answer.(*ringdv1.PutResponse); o.Err != nil {
			out.Results[i].Error = x.problemOf(o.Err)
		} else {
			out.Results[i] = putResult{
				Context:      contextText(put.Context),
				SiblingCount: put.SiblingCount,
				Version:      decimal(put.Version),
			}
		}
	}
	return x.sendJSON(http.StatusOK, out)
}
