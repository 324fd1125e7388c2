package hot

import (
	"maps"
	"time"
)

const (
	// namesMax bounds the users, and the bucket types, that have a series in the metrics.
	namesMax = 200
	// otherNames stands for all further names. It is no valid name itself.
	otherNames = "(other)"
	// forgetAfter is how long an idle name keeps its series while other names need one.
	forgetAfter = 10 * time.Minute
)

// Work says who has caused a member's work, in the units of admission.Work.
type Work struct {
	// ByUser and ByType are running totals. Work without a user has the empty name.
	ByUser, ByType map[string]float64
	// Heaviest has caused the most work in the last few seconds, and Share is its part of all work.
	Heaviest Source
	Share    float64
}

// Source is a user or, if User is empty, a bucket.
type Source struct{ User, Type, Bucket string }

// Work returns the totals of work, and its heaviest source.
func (s *Sampler) Work(now time.Time) (w Work) {
	samples, _ := s.recent(now, spotWithin)
	bySource := make(map[Source]float64)
	var all float64
	for i := range samples {
		x := &samples[i]
		if x.Key != "" {
			continue
		}
		source := Source{User: x.User}
		if x.User == "" {
			source = Source{Type: x.Type, Bucket: x.Bucket}
		}
		all += x.work()
		bySource[source] += x.work()
		if bySource[source] > bySource[w.Heaviest] {
			w.Heaviest = source
		}
	}
	w.Share = bySource[w.Heaviest] / max(all, 1)
	s.mu.Lock()
	defer s.mu.Unlock()
	w.ByUser = s.mu.byUser.read()
	w.ByType = s.mu.byType.read()
	return w
}

// workTotals sums work by name, for at most namesMax names and otherNames.
type workTotals map[string]workTotal

type workTotal struct {
	work    float64
	updated time.Time
}

func (t workTotals) add(now time.Time, name string, work float64) {
	if _, ok := t[name]; !ok && len(t) >= namesMax {
		maps.DeleteFunc(t, func(_ string, total workTotal) bool { return now.Sub(total.updated) > forgetAfter })
		if len(t) >= namesMax {
			name = otherNames
		}
	}
	t[name] = workTotal{t[name].work + work, now}
}

func (t workTotals) read() map[string]float64 {
	out := make(map[string]float64, len(t))
	for name, total := range t {
		out[name] = total.work
	}
	return out
}
