package http

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/replica"
)

var transactionRoutes = []route{{
	id:      "transact",
	summary: "Read and change several strict keys at one moment",
	method:  http.MethodPost,
	path:    "transactions",
	writes:  true,
	params:  []*param{paramTimeout, paramDelivery, paramIdempotencyKey, paramJSON},
	body:    bodySpec{transaction{}, transactionLimit},
	serve:   transact,
	responses: []responseSpec{
		{status: http.StatusOK, doc: "All conditions held, and all operations took effect.", content: committed{}},
		{
			status:  http.StatusPreconditionFailed,
			doc:     "The conditions in failed_conditions do not hold, or the patch in field has failed. No operation took effect.",
			content: failure{},
		},
	},
}}

// transactionLimit returns the size limit for the JSON body of a transaction. It allows for base64
// encoding, and for the names and metadata in each item. The decoded sizes are checked later.
func transactionLimit(s request.Limits) (int, string) {
	names := 2 * request.TransactionItemsMax * (3*s.KeyBytesMax + 256)
	return 2*(request.TransactionBytesMax+request.TransactionKeysMax*s.MetadataBytesMax) +
		names, "for a transaction, as JSON"
}

type transaction struct {
	bucketRef
	Conditions []transactionCondition `json:"conditions,omitempty" doc:"Unless all of them hold, the transaction has no effect."`
	Operations []transactionOperation `json:"operations,omitempty" doc:"A get sees the operations before it. Each key is written at most once."`
}

// bucketRef names a bucket. A transaction's own bucket is the default for its keys.
type bucketRef struct {
	Type      string  `json:"type,omitempty" doc:"A strict bucket type. That of the transaction is the default for its keys."`
	Bucket    *string `json:"bucket,omitempty" doc:"That of the transaction is the default for its keys."`
	BucketB64 []byte  `json:"bucket_b64,omitempty"`
}

type transactionKey struct {
	bucketRef
	getItem
}

func (k *transactionKey) translate(defaults bucketRef) (*ringdv1.Key, error) {
	in := k.bucketRef
	if in.Bucket == nil && in.BucketB64 == nil {
		in = defaults
	}
	bucket, errBucket := bytesOf("bucket", in.Bucket, in.BucketB64)
	key, errKey := bytesOf("key", k.Key, k.KeyB64)
	return &ringdv1.Key{BucketType: cmp.Or(k.Type, defaults.Type), Bucket: bucket, Key: key}, cmp.Or(errBucket, errKey)
}

// transactionCondition is one condition of a transaction. It sets exactly one of Version, Exists or
// a value. The version is a string, because JavaScript would round a large number.
type transactionCondition struct {
	transactionKey
	Version *string `json:"version,omitempty" doc:"The key's value has this version, in decimal. With 0, the key has no value."`
	Exists  *bool   `json:"exists,omitempty" doc:"The key has a value, or, if false, has none."`
	valueFields
}

func (c *transactionCondition) translate(defaults bucketRef) (*ringdv1.TransactRequest_Condition, error) {
	key, err := c.transactionKey.translate(defaults)
	out := &ringdv1.TransactRequest_Condition{Key: key}
	// Some clients send null for each field that is not set. So a null in "json" counts as a value only
	// if "version" and "exists" are unset.
	hasOnlyJSON := c.JSON != nil && c.Version == nil && c.Exists == nil
	hasValue := isSet(c.Value) || isSet(c.JSON) || c.ValueB64 != nil || hasOnlyJSON
	switch {
	case err != nil:
	case !isOneOf(c.Version != nil, c.Exists != nil, hasValue):
		err = errUse("exactly one of version, exists and value")
	case c.Exists != nil:
		out.Requires = &ringdv1.TransactRequest_Condition_Exists{Exists: *c.Exists}
	case c.Version != nil:
		version, wrong := strconv.ParseUint(*c.Version, 10, 64)
		out.Requires = (&ringdv1.TransactRequest_Condition_Version{Version: version})
		if wrong != nil {
			err = wrongValue("version", *c.Version, errUse(`the version of a read, or "0" for a key without a value`))
		}
	default:
		var value []byte
		value, _, err = c.value()
		out.Requires = &ringdv1.TransactRequest_Condition_Value{Value: value}
	}
	return out, err
}

// isOneOf reports whether exactly one of its arguments is true.
func isOneOf(all ...bool) bool {
	first := slices.Index(all, true)
	return first >= 0 && !slices.Contains(all[first+1:], true)
}

// transactionOperation is one operation of a transaction. Exactly one field is set.
type transactionOperation struct {
	Put    *transactionPut   `json:"put,omitempty"`
	Patch  *transactionPatch `json:"patch,omitempty"`
	Delete *transactionKey   `json:"delete,omitempty"`
	Get    *transactionKey   `json:"get,omitempty"`
}

type transactionPut struct {
	transactionKey
	storedValue
}

func (op *transactionOperation) translate(defaults bucketRef) (*ringdv1.TransactRequest_Operation, error) {
	switch {
	case !isOneOf(op.Put != nil, op.Patch != nil, op.Delete != nil, op.Get != nil):
		return nil, errUse("exactly one of put, patch, delete and get")
	case op.Patch != nil:
		return op.Patch.operation(defaults)
	case op.Delete != nil:
		key, err := op.Delete.translate(defaults)
		return &ringdv1.TransactRequest_Operation{Kind: &ringdv1.TransactRequest_Operation_Delete{Delete: key}}, err
	case op.Get != nil:
		key, err := op.Get.translate(defaults)
		return &ringdv1.TransactRequest_Operation{Kind: &ringdv1.TransactRequest_Operation_Get{Get: key}}, err
	}
	var o requestOptions
	key, errKey := op.Put.translate(defaults)
	value, contentType, errValue := op.Put.parse(&o)
	if o.keepsTTL {
		return patchOperation(o.putKeepingTTL(key, value, contentType)), cmp.Or(errKey, errValue)
	}
	return &ringdv1.TransactRequest_Operation{
		Kind: &ringdv1.TransactRequest_Operation_Put{Put: &ringdv1.TransactRequest_Put{
			Key: key, Value: value, ContentType: contentType, Metadata: o.metadata, Ttl: o.ttl, ExpiryUnixMs: o.expiry,
		}},
	}, cmp.Or(errKey, errValue)
}

type transactionPatch struct {
	transactionKey
	JSONPatch  json.RawMessage `json:"json_patch,omitempty" doc:"A list of operations, as in RFC 6902."`
	MergePatch json.RawMessage `json:"merge_patch,omitempty" doc:"In place of json_patch: a merge patch, as in RFC 7396."`
	valueAttributes
}

func (p *transactionPatch) operation(defaults bucketRef) (*ringdv1.TransactRequest_Operation, error) {
	var o requestOptions
	key, errKey := p.translate(defaults)
	errAttributes := p.setOptions(&o)
	r := o.patch(key)
	if p.ContentType != "" {
		r.ContentType = &p.ContentType
	}
	switch {
	case !isOneOf(isSet(p.JSONPatch), isSet(p.MergePatch)):
		return nil, errUse("exactly one of json_patch and merge_patch")
	case isSet(p.JSONPatch):
		r.JsonPatch = p.JSONPatch
	default:
		r.Patch = p.MergePatch
	}
	return patchOperation(r), cmp.Or(errKey, errAttributes)
}

func patchOperation(r *ringdv1.PatchRequest) *ringdv1.TransactRequest_Operation {
	return &ringdv1.TransactRequest_Operation{Kind: &ringdv1.TransactRequest_Operation_Patch{Patch: r}}
}

type committed struct {
	Results  []transactionResult `json:"results" doc:"One for each operation, unless the answer is replayed."`
	Replayed bool                `json:"replayed,omitempty" doc:"An earlier attempt has committed, and its results are not known."`
}

// transactionResult describes a key just after an operation. Only the result of a get has a value.
type transactionResult struct {
	Found       bool              `json:"found" doc:"Whether the key has a value after the operation."`
	Version     string            `json:"version" doc:"In decimal. It is 0 if the key has no value."`
	Context     string            `json:"context,omitempty" doc:"For the If-Match of a later write."`
	Value       *string           `json:"value,omitempty" doc:"What a get has found, if it is text."`
	ValueB64    []byte            `json:"value_b64,omitempty" doc:"What a get has found, if it is not text."`
	JSON        json.RawMessage   `json:"json,omitempty" doc:"What a get has found, if it is JSON and the request has json=true."`
	ContentType string            `json:"content_type,omitempty"`
	Metadata    map[string]string `json:"metadata,omitempty"`
	Modified    string            `json:"modified,omitempty" doc:"When the value was written, in RFC 3339."`
	Expiry      string            `json:"expiry,omitempty" doc:"When the value expires, in RFC 3339."`
}

func (o *requestOptions) transactionResultOf(r *ringdv1.TransactResponse_Result) transactionResult {
	out := transactionResult{
		Found:   r.Found,
		Version: strconv.FormatUint(r.Version, 10),
		Context: contextText(r.Context),
	}
	if r.Value != nil {
		s := o.siblingsOf([]*ringdv1.Sibling{r.Value})[0]
		out.Value = s.Value
		out.ValueB64 = s.ValueB64
		out.JSON = s.JSON
		out.ContentType = s.ContentType
		out.Metadata = s.Metadata
		out.Modified = s.Modified
		out.Expiry = s.Expiry
	}
	return out
}

// conditionsError is the error of a transaction whose conditions failed. It lists their indexes.
type conditionsError struct{ positions []uint32 }

func (e conditionsError) Error() string { return e.Unwrap().Error() }

func (e conditionsError) Unwrap() error {
	return replica.Errorf(replica.KindPrecondition,
		"the conditions at the positions %v do not hold, so the transaction had no effect", e.positions)
}

func transact(x *requestState) error {
	r, err := x.transaction()
	if err != nil {
		return err
	}
	done, err := do[*ringdv1.TransactResponse](x, r)
	if err != nil {
		return err
	}
	if !done.Committed {
		return conditionsError{done.FailedConditions}
	}
	out := committed{Results: make([]transactionResult, len(done.Results)), Replayed: done.Replayed}
	for i, result := range done.Results {
		out.Results[i] = x.options.transactionResultOf(result)
	}
	return x.sendJSON(http.StatusOK, out)
}

// transaction returns the request that the body and the parameters describe.
func (x *requestState) transaction() (*ringdv1.TransactRequest, error) {
	var given transaction
	err := x.decodeBody(&given)
	if err != nil {
		return nil, err
	}
	r := &ringdv1.TransactRequest{
		Conditions: make([]*ringdv1.TransactRequest_Condition, len(given.Conditions)),
		Operations: make([]*ringdv1.TransactRequest_Operation, len(given.Operations)), RequestId: x.options.requestID,
	}
	for i := range given.Conditions {
		r.Conditions[i], err = given.Conditions[i].translate(given.bucketRef)
		if err != nil {
			return nil, replica.Invalid(fmt.Sprintf("conditions[%d]", i), "%v", err)
		}
	}
	for i := range given.Operations {
		r.Operations[i], err = given.Operations[i].translate(given.bucketRef)
		if err != nil {
			return nil, replica.Invalid(fmt.Sprintf("operations[%d]", i), "%v", err)
		}
	}
	r.Options, err = x.options.writeOptions()
	return r, err
}
