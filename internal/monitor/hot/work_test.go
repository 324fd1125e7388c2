package hot

import (
	"strconv"
	"testing"
	"time"
)

func TestWorkHasBoundedNames(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	s := NewSampler(now)
	for i := range 1000 {
		s.Add(now, Request{User: strconv.Itoa(i), Type: "t", Work: 1}, 1)
	}
	scan := Request{User: "scanner", Type: "t", Work: 1000}
	s.Add(now, scan, 1)
	w := s.Work(now)
	if len(w.ByUser) != namesMax+1 || w.ByUser[otherNames] != 1800 || w.ByType["t"] != 2000 || w.Heaviest.User != "scanner" || w.Share != .5 {
		t.Errorf("%d users, types %v, heaviest %v with %v", len(w.ByUser), w.ByType, w.Heaviest, w.Share)
	}
	now = now.Add(2 * forgetAfter)
	s.Add(now, scan, 1)
	if got := s.Work(now).ByUser; got["scanner"] != 1000 || s.Spot(now).Key != 0 {
		t.Errorf("once the others are idle: %v, %+v", got, s.Spot(now))
	}
}
