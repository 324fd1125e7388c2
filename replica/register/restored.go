package register

import (
	"time"

	"github.com/ringd/ringd/replica/causal"
)

// An owner that is put back from a disk snapshot has forgotten the ballots since. Those of a later snapshot
// may include such a skip too, so a fixed step would not get ahead of them. The clock does.
const (
	// electionsPerSecond is more than the average rate of a key's elections, and of the closing of terms.
	electionsPerSecond = 2
	// clockElectionsMax is how far any clock can raise the election number. It lasts for 17 years, and stays below the
	// range of a linked site.
	clockElectionsMax = 1 << 30
	// skewElections is how far ballots may be ahead of the clock, as after another member's start, and still
	// count as following it. At least shortStepElections are then skipped, so that the clock soon catches up.
	skewElections      = 1 << 10
	shortStepElections = 1 << 4
	// stepElections is how many election numbers are skipped if the ballots are further ahead.
	stepElections = 1 << 18
)

// clockOrigin is the time that stands for the first election of a generation.
var clockOrigin = time.Date(2026, time.January, 1, 0, 0, 0, 0, time.UTC)

// LastForgotten returns the highest ballot that an owner may have forgotten if it was put back from a
// disk snapshot, in which it had closed the terms up to the given ballot.
func (p Proposer) LastForgotten(closed causal.Ballot) causal.Ballot {
	const election = 1 << (slotBits + sequenceBits)
	clockElections := (p.Now.Unix() - clockOrigin.Unix()) * electionsPerSecond
	isClockInRange := clockElections > 0 && clockElections < clockElectionsMax
	byClock := generationStart(p.Generation) + causal.Ballot(clockElections)*election
	known := max(closed, p.floor())
	if isClockInRange && known < byClock+skewElections*election {
		return TermEnd(max(byClock, known+shortStepElections*election))
	}
	return TermEnd(known + stepElections*election)
}
