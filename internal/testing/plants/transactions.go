package plants

// unserializable matches the violations of keys that transactions have changed in part, or in no common order.
var unserializable = []string{"not strictly serializable", "not linearizable", "certainly not applied"}

// modelOfTransactions explores the product's code, so it finds mistakes that need a rare order of messages.
var modelOfTransactions = &Tested{Package: "./internal/testing/model/txn", Test: "TestScenarios"}

// The plants in this file break the commit protocol (package replica/txn).
var transactions = []Plant{
	{
		Name:    "read-ignores-intents",
		Mistake: "a read of a locked key does not ask the primary, so it returns the old value after the new one of another key was seen",
		Edits: []Edit{{
			File: "internal/feature/txn/strict/plain.go",
			Old:  "state.Staged != nil && k != in.Primary",
			New:  "state.Staged != nil && false",
		}},
		Simulated: &Simulated{Transactions: true, Seed: 25, Violations: unserializable},
	},
	{
		Name:    "write-ignores-locks",
		Mistake: "a plain write is applied to a locked key, so a transaction commits on a value that is gone, and overwrites the write",
		Edits: []Edit{{
			File: "replica/register/write.go",
			Old:  "p.judge(&next, m, isLocked)",
			New:  "p.judge(&next, m, false)",
		}},
		Simulated: &Simulated{Transactions: true, Seed: 1, Violations: unserializable},
	},
	{
		Name:    "commit-leaves-no-note",
		Mistake: "the primary keeps no note of a commit, so whoever meets another intent removes it, and half of the transaction is lost",
		Edits: []Edit{{
			File: "replica/txn/ledger.go",
			Old:  "if len(s.Others) > 0 {",
			New:  "if false {",
		}},
		Simulated: &Simulated{Transactions: true, Seed: 2, Violations: unserializable},
	},
	{
		Name:    "settler-does-not-abort",
		Mistake: "a request removes the locks of a silent transaction without aborting it at its primary, so it can still commit in part",
		Edits: []Edit{{
			File: "replica/txn/waiter.go",
			Old:  "stepAt(t.Primary, replica.StepDecide, t)",
			New:  "stepAt(t.Primary, replica.StepExtend, t)",
		}},
		Simulated: &Simulated{Transactions: true, Seed: 9, Violations: unserializable},
	},
	{
		Name:    "key-that-is-read-is-not-held",
		Mistake: "a key that a transaction only reads or checks is not locked, so it can change before the commit (write skew)",
		Edits: []Edit{{
			File: "replica/register/step.go",
			Old:  "if d.Step.Outcome == replica.OutcomeRefused {",
			New:  "if d.Step.Outcome == replica.OutcomeRefused || !step.Stages && w.Key != step.Transaction.Primary {",
		}},
		Tested: modelOfTransactions,
	},
	{
		Name:    "snapshot-reads-once",
		Mistake: "a transaction without writes reads its keys only once, so it can see one key before a commit and another one after it",
		Edits: []Edit{{
			File: "internal/feature/txn/strict/read.go",
			Old:  "if len(t.keys) > 1 {",
			New:  "if false {",
		}},
		Simulated: &Simulated{Transactions: true, Seed: 6, Violations: unserializable},
	},
	{
		Name:    "request-joins-a-running-read",
		Mistake: "a transaction joins a batch that has its keys already, so it is answered from a read that began before it arrived",
		Edits: []Edit{{
			File: "internal/feature/txn/queue/queue.go",
			Old:  "	r.hasWaited = !r.isNext(nil)\n",
			New: `	r.hasWaited = !r.isNext(nil)
	if t := r.lines[0].user; t != nil && r.Shares && r.isNext(t) &&
		!slices.ContainsFunc(r.lines, func(l *line[K, T]) bool { return l.user == nil }) {
		t.add(r)
		r.become(Following)
	}
`,
		}, {
			File: "internal/feature/txn/strict/batch.go",
			Old:  "	changes int\n",
			New:  "	changes int\n	leader *Place\n",
		}, {
			File: "internal/feature/txn/strict/batch.go",
			Old:  "Item: q}\n",
			New:  "Item: q}\n	q.leader = p\n",
		}, {
			File: "internal/feature/txn/strict/batch.go",
			Old:  "	for _, p := range batch {\n		t := p.Item.transaction\n",
			New: `	for _, p := range dropAbandoned(q.leader.Batch()) {
		t := p.Item.transaction
		if slices.ContainsFunc(t.keys, func(k replica.Key) bool { _, isRead := found.first[k]; return !isRead }) {
			continue
		}
`,
		}},
		Simulated: &Simulated{Batches: true, Seed: 123, Violations: unserializable},
	},
	{
		Name:    "step-ignores-the-ticket",
		Mistake: "a commit or a finish takes any intent of its transaction, also one that a late copy of the lock has made after the first was removed",
		Edits: []Edit{{
			File: "replica/txn/ledger.go",
			Old:  "own != nil && own.Ticket == s.Ticket",
			New:  "own != nil",
		}},
		Tested: modelOfTransactions,
	},
	{
		Name:    "ticket-is-the-version-of-an-expiry",
		Mistake: "the lock of an expired value has the deletion's version as its ticket, so a get takes the staged write for committed",
		Edits: []Edit{{
			File: "replica/register/step.go",
			Old:  "max(ballot, s.State.Version+1)",
			New:  "ballot",
		}},
		Tested: modelOfTransactions,
	},
}
