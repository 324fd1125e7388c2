package workload

import (
	"cmp"
	"testing"

	"github.com/ringd/ringd/jepsen/internal/history"
)

func TestPaymentsChecker(t *testing.T) {
	const payer, payee = `{"Balance":-5,"Sent":{"a1":1}}`, `{"Balance":5,"Received":{"a0":1}}`
	for name, c := range map[string]struct {
		outcome            history.Outcome
		payer, payee, want string
	}{
		"arrived":           {history.OK, payer, payee, ""},
		"unknown, arrived":  {history.Unknown, payer, payee, ""},
		"unknown, not sent": {history.Unknown, "{}", "{}", ""},
		"not sent":          {history.OK, "{}", "{}", isPaymentStored},
		"failed, but sent":  {history.Failed, payer, payee, isPaymentStored},
		"lost":              {history.OK, payer, "{}", arrivesOnce},
		"twice":             {history.OK, payer, `{"Balance":10,"Received":{"a0":2}}`, arrivesOnce},
		"out of order":      {history.OK, payer, `{"Balance":5,"Received":{"a0":1},"Misplaced":"x"}`, arrivesOnce},
		"another amount":    {history.OK, payer, `{"Balance":6,"Received":{"a0":1}}`, isTotalExact},
	} {
		ops := []history.Op{{Kind: kindPay, Key: "a0", Value: "a1", Version: 1, Outcome: c.outcome}}
		for i := range payingAccounts {
			state := cmp.Or(map[int]string{0: c.payer, 1: c.payee}[i], "{}")
			ops = append(ops, history.Op{Kind: kindAccount, Key: payingAccount(i), Value: state, Outcome: history.OK})
		}
		found := append(new(paymentsWorkload).Check(history.History{Ops: ops}), history.Anomaly{})
		if found[0].Property != c.want {
			t.Errorf("%s: found %v, want %q", name, found, c.want)
		}
	}
}
