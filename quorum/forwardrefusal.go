package quorum

import (
	"time"

	"github.com/ringd/ringd/replica"
)

// refusalPatience is how long a Forward waits for its other attempts after one was refused. It is enough for a member that is
// only slow.
const refusalPatience = 2 * time.Second

// attemptRefusal is an answer to a Forward that holds for one attempt only. Another member may have applied the write.
type attemptRefusal struct {
	err *replica.Error
	// isPending says that a further attempt would tell no more, so the Forward only waits for those in flight.
	isPending bool
	giveUpAt  time.Time
}

// deadline returns the end of the wait, which begins with the first call. It leaves the sender half of its time for a retry.
func (r *attemptRefusal) deadline(now, requestEnd time.Time) time.Time {
	if r.giveUpAt.IsZero() {
		r.giveUpAt = now.Add(min(refusalPatience, requestEnd.Sub(now)/2))
	}
	return r.giveUpAt
}

// errorAfterRefusal returns the error of the whole write, once that wait is over.
func (f *Forward) errorAfterRefusal() *replica.Error {
	e := *f.refusal.err
	switch {
	case f.mayBeApplied():
		e.Kind = replica.KindUnknown
		e.MaybeApplied = true
		e.HadNoEffect = false
	case e.HadNoEffect && f.hasSetRepeated:
		return unavailable(1, 0, false, nil) // the other attempts were all this op's, and none was applied
	}
	return &e
}
