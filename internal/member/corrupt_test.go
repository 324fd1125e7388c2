package member

import (
	"testing"

	"github.com/ringd/ringd/internal/admin"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
)

// A key whose only copy is corrupt fails until an operator accepts the loss.
func TestAcceptingTheLossOfARecord(t *testing.T) {
	t.Parallel()
	a := startCluster(t, 1).members[0]
	read := replica.Read{Key: keyIn(a, "default", 3), Full: true}
	setRecord(t, a.data.Engine(), dataKey(3, read.Key), []byte("corrupt"))
	ask(t, a, a, 3, replica.ScanHeads{})
	wait.Until(t, "the loss is accepted", func() (isAccepted bool) {
		must(t, a.RepairIncomplete(t.Context(), nil, func(p admin.IncompleteProgress) { isAccepted = len(p.Accepted) > 0 }))
		return isAccepted
	})
	must(t, failureOf(ask(t, a, a, 3, read)))
}
