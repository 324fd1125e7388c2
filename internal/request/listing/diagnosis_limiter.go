package listing

import (
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	"golang.org/x/time/rate"

	"github.com/ringd/ringd/internal/base/clock"
)

const (
	// A diagnosis makes extra reads to explain why a result is empty. Each combination of user,
	// bucket and index gets a burst of subjectBurst diagnoses, and then one per subjectInterval.
	// That is enough for a person who tries out queries, and keeps a polling program cheap.
	subjectBurst, subjectInterval = 10, time.Minute
	// memberBurst and memberInterval rate-limit the diagnoses of empty results across the whole member.
	memberBurst, memberInterval = 100, time.Second
	// subjectsMax is the number of diagnosisSubjects for which a member keeps a rate limiter.
	subjectsMax = 1024
)

// diagnosisSubject identifies the user, bucket and index of a request with an empty answer.
type diagnosisSubject struct{ user, bucketType, bucket, index string }

// diagnosisLimiter rate-limits the extra reads that explain why a listing or query was empty.
// Explanations are not cached, so they are never stale. It is safe for concurrent use.
type diagnosisLimiter struct {
	member   *rate.Limiter
	subjects *lru.Cache[diagnosisSubject, *rate.Limiter]
}

func newDiagnosisLimiter() diagnosisLimiter {
	subjects, _ := lru.New[diagnosisSubject, *rate.Limiter](subjectsMax) // fails only for a size below 1
	return diagnosisLimiter{rate.NewLimiter(rate.Every(memberInterval), memberBurst), subjects}
}

// allow reports whether a diagnosis for s may run now, and counts it.
func (b diagnosisLimiter) allow(s diagnosisSubject) bool {
	own, ok := b.subjects.Get(s)
	if !ok {
		own = rate.NewLimiter(rate.Every(subjectInterval), subjectBurst)
		b.subjects.Add(s, own)
	}
	now := clock.Now()
	return own.AllowN(now, 1) && b.member.AllowN(now, 1)
}
