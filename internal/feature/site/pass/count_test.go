package pass

import (
	"testing"
	"time"
)

// The sessions have different anchors, whose exchange keeps only the higher mark.
func TestALaterSessionOutranksTheCountsOfAnEarlierOne(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	earlier, later := cell{s: &Session{now: now}}, cell{s: &Session{now: now.Add(50 * time.Millisecond)}}
	for _, low := range []int{0, 1, 0, 1} { // two comparisons, each with its count
		earlier.divergence.record(earlier.nextMark(low).Counter)
	}
	if mark := later.nextMark(0).Counter; mark <= earlier.divergence.mark {
		t.Errorf("the later mark is %x, and the earlier one %x", mark, earlier.divergence.mark)
	}
}
