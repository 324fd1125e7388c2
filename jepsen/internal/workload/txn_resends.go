package workload

import (
	"slices"
	"strings"

	"github.com/ringd/ringd/jepsen/internal/history"
)

// writesRemembered is the limit in docs/transactions-reference.md: after that many other writes of a
// key, the outcome of a repeated transaction may be unknown, unless it is delivered exactly once.
const writesRemembered = 16

// isResentTooLate reports whether op repeats a transaction beyond writesRemembered, and was told
// that the outcome is unknown for that reason.
func isResentTooLate(ops []history.Op, op history.Op) bool {
	if op.Kind != kindResend || !strings.Contains(op.Failure, "outcome is no longer known") {
		return false
	}
	i := slices.IndexFunc(ops, func(o history.Op) bool { return o.Kind == kindTransact && o.Value == op.Value })
	if i < 0 || ops[i].Level == once {
		return false
	}
	original := ops[i]
	laterWrites := make(map[string]int)
	for j, other := range ops {
		mayBeLater := other.End >= original.Begin || other.Outcome == history.Unknown
		if j == i || other.Outcome == history.Failed || !mayBeLater || other.Begin > op.End {
			continue
		}
		for _, put := range accesses(other, verbPuts) {
			laterWrites[put.Key]++
		}
	}
	return slices.ContainsFunc(accesses(original, verbPuts), func(put history.Access) bool {
		return requiresVersion(original, put.Key) && laterWrites[put.Key] >= writesRemembered
	})
}

// requiresVersion reports whether op has a condition on key, at a version other than 0.
func requiresVersion(op history.Op, key string) bool {
	return slices.ContainsFunc(accesses(op, verbRequires), func(a history.Access) bool {
		return a.Key == key && a.Version != 0
	})
}
