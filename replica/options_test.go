package replica

import (
	"errors"
	"testing"
	"time"
)

// invalidField returns the field that an error of KindInvalid names, or "" for nil.
func invalidField(t *testing.T, err error) string {
	t.Helper()
	if err == nil {
		return ""
	}
	e, ok := errors.AsType[*Error](err)
	if !ok || e.Kind != KindInvalid || e.Field == "" {
		t.Fatalf("got %#v, want an error of KindInvalid with a field", err)
	}
	return e.Field
}

// TestResolve checks that each option overrides its own default, and raises only the counts that depend on it.
func TestResolve(t *testing.T) {
	bucketType := BucketType{N: 8, R: 4, W: 5, PR: 1, PW: 2, DW: 3, Time: time.Second}
	for options, change := range map[Options]func(*Quorums){
		{}:                             func(*Quorums) {},
		{R: 1}:                         func(q *Quorums) { q.R = 1 },
		{R: Quorum, W: All}:            func(q *Quorums) { q.R, q.W = 5, 8 },
		{PR: 6}:                        func(q *Quorums) { q.PR, q.R = 6, 6 },
		{PW: 6}:                        func(q *Quorums) { q.PW, q.W = 6, 6 },
		{DW: 6}:                        func(q *Quorums) { q.DW, q.W = 6, 6 },
		{W: 2}:                         func(q *Quorums) { q.W, q.DW = 2, 2 },
		{W: 1}:                         func(q *Quorums) { q.W, q.DW = 2, 1 },
		{W: 2, DW: 3}:                  func(q *Quorums) { q.W = 3 },
		{PR: None, PW: None, DW: None}: func(q *Quorums) { q.PR, q.PW, q.DW = 0, 0, 0 },
		{Timeout: time.Hour}:           func(q *Quorums) { q.Timeout = time.Hour },
		{Timeout: 1}:                   func(q *Quorums) { q.Timeout = 1 },
	} {
		want := Quorums{N: 8, R: 4, W: 5, PR: 1, PW: 2, DW: 3, Sloppy: true, Timeout: time.Second}
		change(&want)
		if got, err := Resolve(bucketType, options); err != nil || got != want {
			t.Errorf("%+v: got %+v, %v, want %+v", options, got, err, want)
		}
	}
	bucketType.DW = All
	if got, err := Resolve(bucketType, Options{}); err != nil || got.W != 8 || got.DW != 8 {
		t.Errorf("the type's dw has to raise its w: got %+v, %v", got, err)
	}
}

// TestResolveSwitches tries every combination of the switches of a bucket type and of a request.
func TestResolveSwitches(t *testing.T) {
	for bits := range 16 {
		b := NewBucketType("t", 3)
		b.NoSloppy, b.RepairBlocking, b.LastWriteWins, b.Everywhere = bits&1 != 0, bits&2 != 0, bits&4 != 0, bits&8 != 0
		for sloppy, isSloppy := range map[Tri]bool{Default: !b.NoSloppy, On: true, Off: false} {
			for blocking, isBlocking := range map[Tri]bool{Default: b.RepairBlocking, On: true, Off: false} {
				options := Options{Sloppy: sloppy, RepairBlocking: blocking}
				want := Quorums{
					N: 3, R: 2, W: 2, DW: 2, Timeout: DefaultTimeout,
					Sloppy: isSloppy, RepairBlocking: isBlocking, LastWriteWins: b.LastWriteWins, Everywhere: b.Everywhere,
				}
				if got, err := Resolve(b, options); err != nil || got != want {
					t.Errorf("%+v, %+v: got %+v, %v, want %+v", b, options, got, err, want)
				}
			}
		}
	}
}

// TestResolveRefuses checks that an option just outside its range is refused by name.
func TestResolveRefuses(t *testing.T) {
	for options, want := range map[Options]string{
		{R: 4}: "r", {W: 4}: "w", {PR: 4}: "pr", {PW: 4}: "pw", {DW: 4}: "dw",
		{R: None}: "r", {W: None}: "w", {PR: None - 1}: "pr", {Timeout: -1}: "timeout",
	} {
		if _, err := Resolve(NewBucketType("t", 3), options); invalidField(t, err) != want {
			t.Errorf("%+v: got %v, want an error about %s", options, err, want)
		}
	}
}

// TestMajorities checks that a quorum is the smallest majority, and that a new owner asks the fewest other
// owners that overlap with every quorum.
func TestMajorities(t *testing.T) {
	for n := 1; n <= 15; n++ {
		quorum := Quorum.Resolve(n)
		if 2*quorum <= n || 2*(quorum-1) > n {
			t.Errorf("a quorum of %d is %d", n, quorum)
		}
		others, holders := n-1, quorum-1 // the lost owner may have been in the quorum
		if got, want := SourcesNeeded(n), min(others, others-holders+1); got != want {
			t.Errorf("SourcesNeeded(%d) = %d, want %d", n, got, want)
		}
	}
}

// TestParseCount checks the texts that users may write, and that String writes one of them.
func TestParseCount(t *testing.T) {
	for text, want := range map[string]Count{"": Unset, "default": Unset, "one": 1, "Quorum": Quorum, "all": All, "none": None, "0": None, "12": 12} {
		for _, text := range []string{text, want.String()} {
			if got, err := ParseCount(text); err != nil || got != want {
				t.Errorf("%q: got %d, %v, want %d", text, got, err, want)
			}
		}
	}
	for _, text := range []string{"-1", "2x", "1.5", "00", "two"} {
		if got, err := ParseCount(text); err == nil {
			t.Errorf("%q was read as %v", text, got)
		}
	}
}
