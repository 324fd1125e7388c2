package workload

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/ringd/ringd/jepsen/internal/history"
)

// The properties of payments.
const (
	isPaymentStored = "each acknowledged payment is sent once, and no failed one"
	arrivesOnce     = "each payment that was sent arrives once, in order"
	isTotalExact    = "the balances add up to 0"
)

// finalAccount is the state of an account in jepsen/servicemember, and the operation that has read it.
type finalAccount struct {
	op             history.Op
	Balance        int
	Sent, Received map[string]int
	Misplaced      string
	Slowest        time.Duration
}

func finalAccounts(ops []history.Op) (all []finalAccount) {
	for _, op := range ops {
		a := finalAccount{op: op}
		if op.Kind == kindAccount && op.Outcome == history.OK && json.Unmarshal([]byte(op.Value), &a) == nil {
			all = append(all, a)
		}
	}
	return all
}

func (*paymentsWorkload) Check(h history.History) (found []history.Anomaly) {
	accounts := finalAccounts(h.Ops)
	if len(accounts) != payingAccounts {
		return []history.Anomaly{{Property: isTotalExact, Undecided: true, Text: "not all accounts were read in the end"}}
	}
	payments := make(map[[2]string][]history.Op)
	for _, op := range h.Ops {
		if pair := [2]string{op.Key, op.Value}; op.Kind == kindPay && op.Outcome != history.Failed {
			payments[pair] = append(payments[pair], op)
		}
	}
	total := 0
	for _, a := range accounts {
		total += a.Balance
		if a.Misplaced != "" {
			found = append(found, breach(arrivesOnce, a.op, "%s", a.Misplaced))
		}
		for _, to := range accounts {
			found = append(found, judgePayments(a, to, payments[[2]string{a.op.Key, to.op.Key}])...)
		}
	}
	if total != 0 {
		found = append(found, history.Anomaly{Property: isTotalExact, Text: fmt.Sprintf("the total is %d", total)})
	}
	return found
}

// judgePayments compares two accounts with the payments between them that have not failed.
func judgePayments(from, to finalAccount, payments []history.Op) (found []history.Anomaly) {
	sent, received := from.Sent[to.op.Key], to.Received[from.op.Key]
	if received != sent {
		found = append(found, breach(arrivesOnce, to.op, "%s has sent %d, and %d have arrived", from.op.Key, sent, received))
	}
	if sent > len(payments) {
		found = append(found, breach(isPaymentStored, from.op, "it has sent %d to %s, of %d that clients have made",
			sent, to.op.Key, len(payments)))
	}
	isTaken := make(map[uint64]bool)
	for _, op := range payments {
		if op.Outcome == history.OK && (isTaken[op.Version] || op.Version > uint64(sent)) {
			found = append(found, breach(isPaymentStored, op, "payment %d to %s is lost", op.Version, op.Value))
		}
		isTaken[op.Version] = true
	}
	return found
}

func (*paymentsWorkload) Summarize(h history.History) []string {
	var arrived int
	var slowest time.Duration
	for _, a := range finalAccounts(h.Ops) {
		slowest = max(slowest, a.Slowest)
		for _, n := range a.Received {
			arrived += n
		}
	}
	return []string{fmt.Sprintf("%d payments have arrived, the slowest after %v", arrived, slowest.Round(time.Millisecond))}
}
