package strict

import (
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/txn"
)

// A key's leader applies a transaction's patch when it locks the key, and stages the result. From
// then on, the patch is an ordinary staged write.

// refuseFailedPatches turns the answer of each lock whose patch has failed into a refusal, which ends
// the transaction as a failed condition does. It keeps the first error in t.patchErr.
func (t *transaction) refuseFailedPatches(writes []replica.Write, answers []txn.StepResult) {
	for i, a := range answers {
		w := &writes[i]
		if w.Patch == nil || a.Err == nil || replica.KindOf(a.Err) != replica.KindPrecondition || txn.MayBeApplied(a.Err) {
			continue
		}
		answers[i] = txn.StepResult{StepAnswer: replica.StepAnswer{Outcome: replica.OutcomeRefused}}
		if t.patchErr == nil {
			t.patchErr = replica.FailedPatch(t.request.positionOfPatch(w.Key), a.Err)
		}
	}
}

// positionOfPatch returns the position of the operation that patches k, or -1.
func (r *Request) positionOfPatch(k replica.Key) int {
	return slices.IndexFunc(r.Operations, func(op replica.Operation) bool { return op.Key == k && op.Patch != nil })
}

// getsPatchedValue reports whether the request reads k after it has patched k.
func (r *Request) getsPatchedValue(k replica.Key) bool {
	i := r.positionOfPatch(k)
	return i >= 0 && slices.ContainsFunc(r.Operations[i+1:], func(op replica.Operation) bool { return op.Key == k })
}

// stagedReadsMax is how many staged values are read concurrently. A read can't leave out a staged
// value for its size, so this number bounds the memory.
const stagedReadsMax = 4

// readPatched returns the staged results of the patches that a get follows. If the transaction has
// lost its locks, they may be another's, but then it can't commit.
func (t *transaction) readPatched() (map[replica.Key]*causal.Sibling, error) {
	patched := make(map[replica.Key]*causal.Sibling)
	bytesLeft := BytesMax
	for keys := range slices.Chunk(keep(t.keys, t.request.getsPatchedValue), stagedReadsMax) {
		for i, r := range t.Read(keys, headOnly) {
			if r.Err != nil {
				return nil, txn.WithOutcome(r.Err, false)
			}
			s := r.Object.State()
			if s == nil || s.State.Staged == nil {
				return nil, txn.ErrAborted
			}
			patched[keys[i]] = s.State.Staged
			bytesLeft -= s.State.Staged.ValueSize
		}
		if bytesLeft < 0 {
			return nil, errTooMuch
		}
	}
	return patched, nil
}
