package idempotency

import (
	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/internal/feature/txn/strict"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// isDecisive reports whether r has a version condition on a key that it writes, and so takes effect
// at most once (see strict.Request.IsDecisive). The request may be invalid: only its keys and
// required versions are translated.
func isDecisive(r *ringdv1.TransactRequest) bool {
	var t strict.Request
	for _, c := range r.Conditions {
		if version := causal.Ballot(c.GetVersion()); version != 0 {
			required := replica.Condition{Kind: replica.IfVersion, Version: version}
			t.Conditions = append(t.Conditions, replica.KeyCondition{Key: checks.UncheckedKey(c.Key), Condition: required})
		}
	}
	for _, op := range r.Operations {
		k, action := checks.KeyOfOperation(op)
		t.Operations = append(t.Operations, replica.Operation{
			Write: replica.Write{Key: checks.UncheckedKey(k)},
			IsGet: action == account.Read,
		})
	}
	return t.IsDecisive()
}

// isRefusal reports whether answer is that of a transaction whose conditions have failed.
func isRefusal(answer proto.Message) bool {
	r, ok := answer.(*ringdv1.TransactResponse)
	return ok && !r.GetCommitted()
}

func isPatch(op *ringdv1.TransactRequest_Operation) bool { return op.GetPatch() != nil }
