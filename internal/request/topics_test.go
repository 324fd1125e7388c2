package request

import (
	"context"
	"testing"

	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/internal/access/guard"
	"github.com/ringd/ringd/internal/feature/topic"
	"github.com/ringd/ringd/internal/request/checks"
)

// outdatedLogin is a caller that may do nothing until a check has logged it in again.
type outdatedLogin struct {
	checks.ProgramCaller
	isRenewed bool
}

func (c *outdatedLogin) May(account.Need) bool { return c.isRenewed }

func (c *outdatedLogin) Check(context.Context, guard.Request) error {
	c.isRenewed = true
	return nil
}

func TestTopicsLoseNothingToAnOutdatedLogin(t *testing.T) {
	out := must(readablePart(WithCaller(t.Context(), new(outdatedLogin)), topic.Page{Batches: []*topic.Batch{{Topic: []byte("t")}}}))
	equal(t, "topics", len(out.Topics), 1)
}
