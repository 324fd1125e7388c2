package request

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/internal/access/pacing"
	"github.com/ringd/ringd/internal/feature/txn/strict"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/register"
)

// Transactor is a Member that carries out transactions over strict keys.
type Transactor interface {
	Transact(ctx context.Context, r *strict.Request) (strict.Result, error)
}

func (c *Core) transact(ctx context.Context, r *ringdv1.TransactRequest) (*ringdv1.TransactResponse, error) {
	member, ok := c.member.(Transactor)
	if !ok {
		return nil, checks.ErrUnknown
	}
	t, err := c.transactionFrom(ctx, r)
	if err != nil {
		return nil, err
	}
	result, err := member.Transact(ctx, t)
	if err != nil {
		return nil, err
	}
	out := &ringdv1.TransactResponse{Committed: len(result.Failed) == 0, Replayed: result.IsReplay}
	for _, i := range result.Failed {
		out.FailedConditions = append(out.FailedConditions, uint32(i))
	}
	for i, s := range result.States {
		out.Results = append(out.Results, c.transactResult(&t.Operations[i], s))
	}
	return out, nil
}

// transactResult returns the result of one operation in a transaction. s is the key's value after
// op, or nil if it has none.
func (c *Core) transactResult(op *replica.Operation, s *causal.Sibling) *ringdv1.TransactResponse_Result {
	if s == nil {
		return new(ringdv1.TransactResponse_Result)
	}
	clusterState := c.member.State()
	seen := register.Context(s.State.Version,
		replica.ClassesOf(clusterState.Ring).Of(clusterState.BucketTypes[op.Key.Type]))
	out := &ringdv1.TransactResponse_Result{
		Found:   true,
		Version: checks.VersionOf(s),
		Context: c.check.Seal(op.Key, seen),
	}
	if op.IsGet {
		out.Value = new(ringdv1.Sibling)
		checks.SetSibling(out.Value, s, false)
	}
	return out
}

// firstBucket returns the bucket that a transaction names first. Its receipt is named after that bucket.
func firstBucket(r *ringdv1.TransactRequest) account.Range {
	return checks.NamedBucket(checks.FirstKey(r))
}

// transactionAccesses lists a read for each condition, get and patch that reveals something, and a
// write for each change.
func transactionAccesses(c *call, r *ringdv1.TransactRequest) error {
	if err := checkItemCounts(r); err != nil { // bounds the work below
		return err
	}
	add := func(k *ringdv1.Key, a bucketAccess) {
		if k != nil { // otherwise the operation refuses the request
			a.on = checks.NamedBucket(k)
			c.addAccess(a)
		}
	}
	for _, condition := range r.GetConditions() {
		size := pacing.Size{Bytes: encodedSize(condition)}
		if !hasOperationOn(r, condition.GetKey()) {
			size.Records = 1
		}
		add(condition.GetKey(), bucketAccess{action: account.Read, size: size})
	}
	for _, op := range r.GetOperations() {
		key, action := checks.KeyOfOperation(op)
		patch := op.GetPatch()
		add(key, bucketAccess{
			action:  action,
			size:    pacing.Size{Records: 1, Bytes: encodedSize(op)},
			mayGrow: op.GetPut() != nil || patch != nil && !patchOnlyRemoves(patch),
		})
		if patch != nil && patchReveals(patch) != "" {
			add(key, bucketAccess{action: account.Read})
		}
	}
	return nil
}

func hasOperationOn(r *ringdv1.TransactRequest, k *ringdv1.Key) bool {
	return slices.ContainsFunc(r.GetOperations(), func(op *ringdv1.TransactRequest_Operation) bool {
		other, _ := checks.KeyOfOperation(op)
		return bytes.Equal(other.GetKey(), k.GetKey()) && checks.NamedBucket(other) == checks.NamedBucket(k)
	})
}

// inItem prefixes err with the position of the condition or operation that caused it.
func inItem(list string, position int, err error) error {
	e := *replica.AsError(err)
	e.Message = fmt.Sprintf("%s[%d]: %s", list, position, e.Message)
	return &e
}
