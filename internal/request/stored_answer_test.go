package request

import (
	"context"
	"strings"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// returningValues is a cluster that answers a write with its value if it is asked to.
type returningValues struct{ *transactor }

func (r returningValues) Write(ctx context.Context, w replica.Write) (quorum.Result, error) {
	result, err := r.transactor.Write(ctx, w)
	if w.Return == replica.ReturnBody {
		result.Object.Siblings = []causal.Sibling{{Value: w.Value}}
	}
	return result, err
}

// Each further series takes space in the key.
func TestAStrictPutWithALargeAnswerUsesUpNoSeries(t *testing.T) {
	r := newTransactor(t, strictType())
	r.core = New(returningValues{r}, nil)
	t.Cleanup(r.core.Close)
	r.core.EnforceQuotas(roomyQuota{fullTypes{replica.DefaultBucketType}})
	put := keyedPut("key", strings.Repeat("x", 30_000))
	put.Return = ringdv1.PutRequest_RETURN_BODY
	for _, attempt := range []string{"the put", "its retry"} {
		c := r.core.Open(Program).newCall(t.Context(), must(operationOf(put)), put)
		equal(t, "the refusal of "+attempt, c.checkAllowed(), nil)
		answer := must(c.operate()).(*ringdv1.PutResponse)
		equal(t, "the values in the answer to "+attempt, len(answer.Siblings), 1)
	}
	first := r.written.Request
	r.want("ok", keyedPut("next", "next"))
	equal(t, "the series goes on", r.written.Request.Supersedes(first), true)
}
