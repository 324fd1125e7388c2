package request

import (
	"context"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/feature/txn/strict"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// This file validates a TransactRequest and converts it to a strict.Request.

const (
	// TransactionBytesMax bounds the values in a transaction's conditions and puts.
	TransactionBytesMax = strict.BytesMax
	// TransactionKeysMax bounds the distinct keys of a transaction.
	TransactionKeysMax = strict.KeysMax
	// TransactionItemsMax bounds a transaction's conditions, and separately its operations. It
	// allows each key to be read before and after its write.
	TransactionItemsMax = 3 * strict.KeysMax
)

func (c *Core) transactionFrom(ctx context.Context, r *ringdv1.TransactRequest) (*strict.Request, error) {
	clusterState, err := c.check.State()
	if err != nil {
		return nil, err
	}
	if err := checkItemCounts(r); err != nil {
		return nil, err
	}
	t := &strict.Request{
		Conditions: make([]replica.KeyCondition, len(r.Conditions)),
		Operations: make([]replica.Operation, len(r.Operations)),
	}
	for i, condition := range r.Conditions {
		t.Conditions[i], err = c.conditionFrom(ctx, condition, clusterState.Settings)
		if err != nil {
			return nil, inItem("conditions", i, err)
		}
	}
	for i, op := range r.Operations {
		t.Operations[i], err = c.operationFrom(ctx, op, clusterState.Settings)
		if err != nil {
			return nil, inItem("operations", i, err)
		}
	}
	if err := checkTransaction(t); err != nil {
		return nil, err
	}
	t.ID, err = checks.RequestIDFrom(r.RequestId)
	if err != nil {
		return nil, err
	}
	err = setTransactionOptions(t, r)
	t.KeepsRefusal = t.Once
	return t, err
}

func checkItemCounts(r *ringdv1.TransactRequest) error {
	switch conditions, operations := len(r.GetConditions()), len(r.GetOperations()); {
	case conditions+operations == 0:
		return replica.Invalid("operations", "are missing: a transaction needs at least one condition or operation")
	case conditions > TransactionItemsMax:
		return replica.Invalid("conditions", "the transaction has %d conditions, above the limit of %d",
			conditions, TransactionItemsMax)
	case operations > TransactionItemsMax:
		return replica.Invalid("operations", "the transaction has %d operations, above the limit of %d",
			operations, TransactionItemsMax)
	}
	return nil
}

func (c *Core) conditionFrom(
	ctx context.Context, r *ringdv1.TransactRequest_Condition, limits state.Settings,
) (out replica.KeyCondition, err error) {
	out.Key, err = c.transactionKeyFrom(ctx, r.GetKey(), limits)
	if err != nil {
		return out, err
	}
	switch requires := r.Requires.(type) {
	case *ringdv1.TransactRequest_Condition_Version:
		if requires.Version != 0 {
			out.Kind = replica.IfVersion
			out.Version = causal.Ballot(requires.Version)
		}
	case *ringdv1.TransactRequest_Condition_Value:
		out.Kind = replica.IfValue
		out.Value = requires.Value
	case *ringdv1.TransactRequest_Condition_Exists:
		if requires.Exists {
			out.Kind = replica.IfExists
		}
	default:
		return out, replica.Invalid("requires", "is missing, or unknown to this member: set version, value or exists")
	}
	return out, nil
}

func (c *Core) operationFrom(
	ctx context.Context, r *ringdv1.TransactRequest_Operation, limits state.Settings,
) (out replica.Operation, err error) {
	if r.GetKind() == nil {
		return out, replica.Invalid("kind", "is missing, or unknown to this member: set put, patch, delete or get")
	}
	k, _ := checks.KeyOfOperation(r)
	out.Key, err = c.transactionKeyFrom(ctx, k, limits)
	if err != nil {
		return out, err
	}
	out.IsGet = r.GetGet() != nil
	out.Delete = r.GetDelete() != nil
	if p := r.GetPut(); p != nil {
		out.Write, err = c.writeFrom(ctx, &ringdv1.PutRequest{
			Key:          k,
			Value:        p.Value,
			ContentType:  p.ContentType,
			Metadata:     p.Metadata,
			Ttl:          p.Ttl,
			ExpiryUnixMs: p.ExpiryUnixMs,
		})
	}
	if p := r.GetPatch(); p != nil {
		out.Write, err = c.transactionPatchFrom(ctx, p)
	}
	return out, err
}

func (c *Core) transactionPatchFrom(ctx context.Context, r *ringdv1.PatchRequest) (replica.Write, error) {
	if r.IfMatch != nil || r.Options != nil || r.Return != ringdv1.PutRequest_RETURN_NOTHING || len(r.RequestId) > 0 {
		return replica.Write{}, replica.Invalid("patch",
			"can't have if_match, options, return or request_id in a transaction: use its conditions, its options and a get")
	}
	return c.patchFrom(ctx, r)
}

// transactionKeyFrom is like checks.KeyFrom, but also requires a strict, writable bucket type. That
// applies even to keys that a transaction only reads, because it may lock them too.
func (c *Core) transactionKeyFrom(ctx context.Context, k *ringdv1.Key, limits state.Settings) (replica.Key, error) {
	key, err := checks.KeyFrom(k, limits)
	if err != nil {
		return key, err
	}
	switch key.Type {
	case state.RedisType:
		return key, replica.Invalid("bucket_type",
			"%q is reserved for Redis data: for a transaction, use MULTI at the Redis port",
			key.Type)
	case state.FeedGroupsType, state.TimersType:
		return key, replica.Invalid("bucket_type",
			"%q is reserved for the cluster's own records, and can't be used in transactions", key.Type)
	}
	t, err := c.member.BucketType(ctx, key.Type)
	if err != nil {
		return key, err
	}
	if !t.Linearizable {
		return key, checks.NotStrict(key.Type, "a transaction could not lock its keys")
	}
	if err := c.checkLongKey(ctx, key, checks.NameBytesMax(limits)); err != nil {
		return key, err
	}
	return key, t.CheckWritable()
}

// checkTransaction checks the limits on a transaction's keys and bytes, and that it writes no key
// twice.
func checkTransaction(t *strict.Request) error {
	if n := len(t.Keys()); n > TransactionKeysMax {
		return replica.Invalid("operations", "the transaction has %d keys, above the limit of %d",
			n, TransactionKeysMax)
	}
	bytes, written := 0, make(map[replica.Key]int, len(t.Operations))
	for i := range t.Conditions {
		bytes += len(t.Conditions[i].Value)
	}
	for i := range t.Operations {
		op := &t.Operations[i]
		if op.IsGet {
			continue
		}
		if first, isWritten := written[op.Key]; isWritten {
			return replica.Invalid("operations",
				"%d and %d write the same key: a transaction writes each key at most once", first, i)
		}
		written[op.Key] = i
		bytes += len(op.Value)
	}
	if bytes > TransactionBytesMax {
		return replica.Invalid("operations", "the transaction has %d bytes of values, above the limit of %d",
			bytes, TransactionBytesMax)
	}
	return nil
}

func setTransactionOptions(t *strict.Request, r *ringdv1.TransactRequest) (err error) {
	o := r.GetOptions()
	if err := checks.Delivery(o.GetDelivery()); err != nil {
		return err
	}
	t.Once = o.GetDelivery() == ringdv1.Delivery_DELIVERY_EXACTLY_ONCE
	t.Repeated = o.GetRepeated()
	switch {
	case o.GetW() != nil, o.GetPw() != nil, o.GetDw() != nil, o.GetSloppy(), o.GetResent():
		return replica.Invalid("options",
			"neither w, pw, dw, sloppy nor resent can be set for a transaction, which always waits for a majority of each key's owners")
	case checks.IsAtMostOnce(o):
		return replica.Invalid("delivery",
			"can't be at most once for a transaction, because its sender has to learn the outcome")
	case !t.Repeated || checks.OnlyReads(r):
	case len(r.RequestId) == 0:
		return replica.Invalid("repeated", "marks the transaction as a retry, so it needs the request_id of the earlier attempt")
	case !t.Once && !t.IsDecisive():
		return replica.Invalid("repeated",
			"marks a retry, which is only safe for a transaction that can't be applied twice: use exactly-once delivery, or add a version condition on a key that it writes")
	}
	t.Timeout, err = checks.TimeoutFrom(o.GetTimeout())
	return err
}
