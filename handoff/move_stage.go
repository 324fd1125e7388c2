package handoff

import "github.com/ringd/ringd/replica"

// MoveStage is a step of a [Move]. Its methods decide the order of the steps. They depend only on
// their arguments, so that internal/testing/model/moves can explore the same order exhaustively.
type MoveStage uint8

// The stages of a move, in order.
const (
	// MoveBeginning prepares the new owner, which answers with its cursor: the last key that it has received.
	MoveBeginning MoveStage = iota
	// MoveStreaming sends the objects after the cursor, in the order of their keys.
	MoveStreaming
	// MoveCatchingUp runs anti-entropy between the old and the new owner until few keys differ. The old
	// owner still serves the replica slot.
	MoveCatchingUp
	// MoveFencing fences the old owner, which durably stops serving the replica slot.
	MoveFencing
	// MoveClosing runs a final anti-entropy session between the old and the new owner.
	MoveClosing
	// MoveCompleting tells the new owner to record durably that it has received all data.
	MoveCompleting
	// MoveFinished is the end of the transfer. Only now may state.FinishMoves give the replica slot to
	// the new owner.
	MoveFinished
)

const (
	// catchUpRounds is the maximum number of anti-entropy sessions before the old owner is fenced
	// (stops serving the replica slot). It makes a move finish even if clients write faster than the
	// data is sent. The final session then transfers the rest.
	catchUpRounds = 8
	// catchUpDiffering is the number of differing keys at or below which a move stops catching up and
	// fences the old owner. The old owner refuses requests during the final anti-entropy session, so
	// that session must be short. With this few keys, sending them takes about as long as finding them.
	catchUpDiffering = 64
)

// Next returns the stage that follows when s has succeeded.
func (s MoveStage) Next() MoveStage { return s + 1 }

// Request returns the message to send in stage s, or false if s is not a single request. The last
// argument is the new owner's incarnation during the last anti-entropy
// session. The new owner refuses to complete the move if it has lost data or restarted since.
func (s MoveStage) Request(m replica.Move, incarnation uint64) (replica.Send, bool) {
	switch s {
	case MoveBeginning:
		return replica.Send{To: m.To, Message: replica.BeginMove{Move: m.Number}}, true
	case MoveFencing:
		return replica.Send{To: m.From, Message: replica.Fence{Move: m.Number}}, true
	case MoveCompleting:
		return replica.Send{To: m.To, Message: replica.CompleteMove{Move: m.Number, Incarnation: incarnation}}, true
	}
	return replica.Send{}, false
}

// Compares reports whether the stage consists of anti-entropy sessions of the two vnodes.
func (s MoveStage) Compares() bool { return s == MoveCatchingUp || s == MoveClosing }

// MoveComparison is the result of an anti-entropy session of the old owner's vnode with the new
// owner's.
type MoveComparison struct {
	// Round is the number of anti-entropy sessions so far, including this one.
	Round int
	// Differed is the number of keys that differed, or that the next session would compare again.
	Differed int
	// Agreed is true if every key could be compared, whether or not it differed.
	Agreed bool
	// FromIncomplete is true if the old owner has lost data, and has not got all of it back.
	FromIncomplete bool
}

// AfterComparison returns the stage that follows an anti-entropy session, or the error with which
// the move fails. It returns s itself if the vnodes have to be compared again.
func (s MoveStage) AfterComparison(m replica.Move, c MoveComparison) (MoveStage, *replica.Error) {
	switch {
	case !c.Agreed:
		return s, replica.Errorf(replica.KindCorrupt,
			"can't compare all keys: corrupt records have to be restored first")
	case c.FromIncomplete:
		return s, replica.Errorf(replica.KindUnavailable,
			"member %v lost data of the replica slot and has not yet recovered all of it from the other owners", m.From)
	case s == MoveCatchingUp && c.Differed > catchUpDiffering && c.Round < catchUpRounds:
		return s, nil
	}
	return s.Next(), nil
}
