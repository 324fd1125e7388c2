package request

import (
	"context"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/access/admission"
	"github.com/ringd/ringd/internal/access/pacing"
	"github.com/ringd/ringd/internal/request/checks"
)

func TestAnAnswerCountsForOneBucket(t *testing.T) {
	work := make(map[string]int)
	core := New(newInstant(), new(admitAll))
	defer core.Close()
	core.SetPacer(pacing.New(1, func(_ context.Context, t admission.Ticket, units, _ int) {
		work[t.Bucket] += units
	}))
	c := &call{core: core, ctx: t.Context(), op: byMethod[ringdv1.Transactions_Transact_FullMethodName]}
	for _, bucket := range []string{"first", "second"} {
		c.addAccess(bucketAccess{on: checks.BucketRange("t", bucket), size: pacing.Size{Records: 1}})
	}
	c.countWork(160 << 10)
	equal(t, "work", work, map[string]int{"first": 11, "second": 1})
}
