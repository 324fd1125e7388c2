package lifecycle_test

import (
	"testing"

	"github.com/ringd/ringd/internal/admin/reports"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
)

// A key whose only copy is corrupt fails until an operator accepts the loss.
func TestAcceptingTheLossOfARecord(t *testing.T) {
	t.Parallel()
	a := membertest.StartCluster(t, 1).Members[0]
	read := replica.Read{Key: membertest.KeyIn(a, "default", 3), Full: true}
	membertest.SetRecord(t, a.Store.Engine(), membertest.DataKey(3, read.Key), []byte("corrupt"))
	membertest.Ask(t, a, a, 3, replica.ScanHeads{})
	wait.Until(t, "the loss is accepted", func() (isAccepted bool) {
		expect.NoError(t, a.RepairIncomplete(t.Context(), nil, func(p reports.IncompleteProgress) { isAccepted = len(p.Accepted) > 0 }))
		return isAccepted
	})
	expect.NoError(t, membertest.FailureOf(membertest.Ask(t, a, a, 3, read)))
}
