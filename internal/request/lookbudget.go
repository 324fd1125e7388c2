package request

import (
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	"golang.org/x/time/rate"

	"github.com/ringd/ringd/internal/base/clock"
)

const (
	// A subject gets subjectLooks looks at once, and then one in each subjectLookEvery. That is enough for a person who tries
	// queries, and next to nothing for a program that polls.
	subjectLooks, subjectLookEvery = 10, time.Minute
	// memberLooks and memberLookEvery are the same for all subjects together.
	memberLooks, memberLookEvery = 100, time.Second
	// lookSubjectsMax is how many subjects a member remembers.
	lookSubjectsMax = 1024
)

// lookSubject says who has found nothing, and where.
type lookSubject struct{ user, bucketType, bucket, index string }

// lookBudget bounds how often a member looks for the reason of an empty answer. It keeps no findings, so a note is never out
// of date. It is safe for concurrent use.
type lookBudget struct {
	member   *rate.Limiter
	subjects *lru.Cache[lookSubject, *rate.Limiter]
}

func newLookBudget() lookBudget {
	subjects, _ := lru.New[lookSubject, *rate.Limiter](lookSubjectsMax) // fails only for a size below 1
	return lookBudget{rate.NewLimiter(rate.Every(memberLookEvery), memberLooks), subjects}
}

// allow reports whether the member may look now, and counts the look.
func (b lookBudget) allow(s lookSubject) bool {
	own, ok := b.subjects.Get(s)
	if !ok {
		own = rate.NewLimiter(rate.Every(subjectLookEvery), subjectLooks)
		b.subjects.Add(s, own)
	}
	now := clock.Now()
	return own.AllowN(now, 1) && b.member.AllowN(now, 1)
}
