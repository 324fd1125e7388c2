package mirror_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/feature/site/mirror"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
)

// confirming counts the confirmations that a job asks for.
type confirming struct {
	mirror.Member
	count atomic.Int32
}

func (c *confirming) Write(ctx context.Context, w replica.Write) (quorum.Result, error) {
	if w.Confirm {
		c.count.Add(1)
	}
	return c.Member.Write(ctx, w)
}

// The primary is of a type that stays, so it can commit after the demotion. The other key has no value yet, nor has its bucket.
func testHandoverAwaitsTransactions(t *testing.T, home, standby site) {
	primary := replica.Key{Type: share(t, home.member, home.name+"-stays", false).name, Bucket: "b", Key: "primary"}
	other := replica.Key{Type: home.name, Bucket: "b", Key: "k"}
	take := func(k replica.Key, step replica.Step) *replica.StepAnswer {
		step.Transaction, step.Stages = replica.Transaction{ID: 1, Lease: time.Hour, Primary: primary}, true
		r, err := home.member.Write(t.Context(), replica.Write{Key: k, Value: []byte("new"), Request: [16]byte{1}, Step: &step})
		must(t, err)
		return r.Step
	}
	hasTakenOver := func() bool {
		job := standby.job(home, nil)
		has, err := mirror.HasTakenOver(t.Context(), job.Member, job.Type, job.Link, 1)
		must(t, err)
		return has
	}
	standby.copyFrom(home).awaitCaughtUp().stop()
	ticket := take(primary, replica.Step{Kind: replica.StepLock}).Ticket
	others := []replica.Lock{{Key: other, Ticket: take(other, replica.Step{Kind: replica.StepLock}).Ticket}}
	home.moveHome(1)
	source := &confirming{Member: home.member}
	home.through = source
	last := standby.copyFrom(home)
	wait.Until(t, "the comparison waits, or has ended", func() bool { return source.count.Load() > 1 || hasTakenOver() })
	if hasTakenOver() {
		t.Fatal("the mirror has taken over before the transaction was decided")
	}
	take(primary, replica.Step{Kind: replica.StepCommit, Ticket: ticket, Others: others})
	wait.Until(t, "the mirror has taken over", hasTakenOver)
	last.stop()
	standby.has("k", "new")
}
