package request

import (
	"context"
	"fmt"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/internal/access/guard"
	"github.com/ringd/ringd/internal/access/pacing"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/internal/txn/strict"
	"github.com/ringd/ringd/register"
	"github.com/ringd/ringd/replica"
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
func (c *Core) transactResult(op *strict.Operation, s *causal.Sibling) *ringdv1.TransactResponse_Result {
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

// firstBucket returns the bucket that a transaction names first. The rate limit of that bucket's
// type applies to the transaction.
func firstBucket(r *ringdv1.TransactRequest) account.Range {
	return checks.NamedBucket(checks.FirstKey(r))
}

// checkTransactionGrants returns an error unless the caller may read every key in r's conditions,
// gets and patches, and may write every key that r changes.
func checkTransactionGrants(ctx context.Context, caller Caller, r *ringdv1.TransactRequest) error {
	if err := checkItemCounts(r); err != nil { // bounds the work below
		return err
	}
	var needs []account.Need
	add := func(k *ringdv1.Key, action account.Action) {
		need := (account.Need{Action: action, Range: checks.NamedBucket(k)})
		if k != nil && !slices.Contains(needs, need) {
			needs = append(needs, need)
		}
	}
	for _, condition := range r.GetConditions() {
		add(condition.GetKey(), account.Read)
	}
	for _, op := range r.GetOperations() {
		add(checks.KeyOfOperation(op))
		if patch := op.GetPatch(); patch != nil && patchReveals(patch) != "" {
			add(patch.Key, account.Read)
		}
	}
	for _, need := range needs {
		if err := caller.Check(ctx, guard.Request{Action: "Transactions.Transact", Need: need}); err != nil {
			return err
		}
	}
	return nil
}

// inItem prefixes err with the position of the condition or operation that caused it.
func inItem(list string, position int, err error) error {
	e := *replica.AsError(err)
	e.Message = fmt.Sprintf("%s[%d]: %s", list, position, e.Message)
	return &e
}

func transactionSize(r *ringdv1.TransactRequest) pacing.Size {
	return pacing.Size{Records: len(r.GetOperations()), Bytes: encodedSize(r)}
}
