package strict

import (
	"time"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/txn"
)

// Member performs the I/O for one request on the local cluster member, within that request's
// deadline.
type Member interface {
	txn.Environment
	// Write executes writes concurrently, as quorum.NewWrite does. It does not wait for locked keys.
	Write([]replica.Write) []quorum.Result
	// Post is like Write, but does not wait for the results. The request's deadline does not apply.
	Post([]replica.Write)
	// Repeat sends w periodically until the returned function is called. It sleeps for the given pause
	// before the first send, and after each result.
	Repeat(w replica.Write, pause time.Duration) (stop func())
	// Read reads keys concurrently, as quorum.NewRead does. It omits values larger than bytesMax. A
	// bytesMax of 0 means no limit.
	Read(keys []replica.Key, bytesMax int) []quorum.Result
	// AwaitKeys queues behind this member's earlier requests to lock the given keys, and reports whether
	// they finished before the deadline. The caller must call the returned function in either case.
	AwaitKeys([]replica.Key) (end func(), isInTime bool)
}

// headOnly is passed to Member.Read as bytesMax when only a key's metadata is needed.
const headOnly = 1

// HostAt returns a txn.Host with which m resolves other clients' transactions.
func HostAt(m Member) txn.Host { return txnHost{m} }

type txnHost struct{ Member }

func (h txnHost) Take(steps []txn.Step) []txn.StepResult { return h.take(writesOf(steps)) }

func (h txnHost) Post(steps []txn.Step) { h.Member.Post(writesOf(steps)) }

func (h txnHost) Repeat(s txn.Step, pause time.Duration) (stop func()) {
	return h.Member.Repeat(replica.Write{Key: s.Key, Step: &s.Step}, pause)
}

func (h txnHost) take(writes []replica.Write) []txn.StepResult {
	answers := make([]txn.StepResult, len(writes))
	for i, r := range h.Write(writes) {
		switch kind := writes[i].Step.Kind; {
		case r.Err == nil && r.Step != nil:
			answers[i].StepAnswer = *r.Step
		case r.Err == nil:
			answers[i].Err = txn.WithOutcome(replica.Errorf(replica.KindInternal,
				"executing a transaction step: the owner's reply has no result for it"), true)
		case kind == replica.StepCommit && r.Err.Kind == replica.KindPrecondition && !r.Err.MaybeApplied,
			kind >= replica.StepDecide && isDeletedType(r.Err):
			answers[i].Outcome = replica.OutcomeAborted
		default:
			answers[i].Err = r.Err
		}
	}
	return answers
}

func (h txnHost) ReadLedgers(keys []replica.Key) []txn.LedgerResult {
	results := make([]txn.LedgerResult, len(keys))
	for i, r := range h.Read(keys, headOnly) {
		if r.Err == nil {
			results[i].Ledger, r.Err = txn.LedgerIn(r.Object.State())
		}
		if r.Err != nil && !isDeletedType(r.Err) {
			results[i].Err = r.Err
		}
	}
	return results
}

// isDeletedType reports whether the error of a read or a step says that the key's bucket type no
// longer exists. Such a key is treated as having no locks or commit records.
func isDeletedType(err *replica.Error) bool { return err.Kind == replica.KindNotFound }

func writesOf(steps []txn.Step) []replica.Write {
	writes := make([]replica.Write, len(steps))
	for i, s := range steps {
		writes[i] = replica.Write{Key: s.Key, Step: &s.Step}
	}
	return writes
}
