package wake

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// forgetAfter is how long a Board keeps collecting change notifications for a member that has no pending
// request.
const forgetAfter = 10 * time.Second

// Board holds the long-poll requests (replica.AwaitChanges) that wait for changes at this member,
// at most one from each member.
type Board struct {
	stamp     replica.FeedStamp
	waiters   []*waitingMember
	bySubject map[replica.FeedSubject][]*waitingMember
	answers   []Answer // to be returned by the next call of Step
}

// waitingMember is a member that waits for changes.
type waitingMember struct {
	id       ring.MemberID
	subjects []replica.FeedSubject
	// marks holds the change notifications that the member has not acknowledged, with their serial
	// numbers. There are at most replica.FeedMarksMax.
	marks map[replica.FeedMark]uint64
	// reply answers the member's pending long-poll request. It is nil if there is none.
	reply func(replica.Message)
	// until is the time at which the pending request gets an empty answer. If no request is pending, it
	// is the time at which the Board drops the member.
	until time.Time
}

// Answer is the response to a long-poll request. The caller of [Board.Step] must send it by calling
// Reply(Message).
type Answer struct {
	Reply   func(replica.Message)
	Message replica.AwaitChangesAnswer
}

// NewBoard returns an empty board. The argument must be a random number, which distinguishes this
// board from those of earlier runs of the member.
func NewBoard(incarnation uint64) *Board {
	return &Board{
		stamp:     replica.FeedStamp{Incarnation: incarnation},
		bySubject: make(map[replica.FeedSubject][]*waitingMember),
	}
}

// Await registers the long-poll request m. Call Step afterwards.
func (b *Board) Await(now time.Time, from ring.MemberID, m replica.AwaitChanges, reply func(replica.Message)) {
	i := slices.IndexFunc(b.waiters, func(a *waitingMember) bool { return a.id == from })
	if i < 0 {
		i = len(b.waiters)
		b.waiters = append(b.waiters, &waitingMember{id: from, marks: make(map[replica.FeedMark]uint64)})
	}
	a := b.waiters[i]
	if a.reply != nil {
		b.answer(now, a)
	}
	if m.Heard.Incarnation == b.stamp.Incarnation {
		maps.DeleteFunc(a.marks, func(_ replica.FeedMark, serial uint64) bool { return serial <= m.Heard.Serial })
	}
	b.setSubjects(a, m.Subjects)
	a.reply = reply
	a.until = now.Add(min(m.Hold, replica.FeedHoldMax))
}

func (b *Board) setSubjects(a *waitingMember, subjects []replica.FeedSubject) {
	old := a.subjects
	if slices.Equal(old, subjects) {
		return
	}
	a.subjects = subjects
	for _, s := range old {
		if _, stays := slices.BinarySearch(subjects, s); !stays {
			remove(b.bySubject, s, a)
		}
	}
	for _, s := range subjects {
		if _, isKnown := slices.BinarySearch(old, s); !isKnown {
			b.bySubject[s] = append(b.bySubject[s], a)
			b.mark(a, s, replica.AnyPartition) // earlier changes were not tracked, so report all partitions as changed
		}
	}
}

// remove deletes element from lists[s], and deletes the list if it becomes empty.
func remove[T comparable](lists map[replica.FeedSubject][]T, s replica.FeedSubject, element T) {
	lists[s] = slices.DeleteFunc(lists[s], func(e T) bool { return e == element })
	if len(lists[s]) == 0 {
		delete(lists, s)
	}
}

// Note records a change that a vnode has reported. Call Step afterwards.
func (b *Board) Note(c replica.Touched) {
	if len(b.waiters) == 0 {
		return
	}
	note := func(s replica.FeedSubject) {
		for _, a := range b.bySubject[s] {
			b.mark(a, s, c.Partition)
		}
	}
	note(SubjectOf(c.Type, "", ""))
	note(SubjectOf(c.Type, c.Bucket, ""))
	if c.Collection != "" {
		note(SubjectOf(c.Type, c.Bucket, c.Collection))
	}
}

func (b *Board) mark(a *waitingMember, s replica.FeedSubject, p ring.PartitionID) {
	b.stamp.Serial++
	a.marks[replica.FeedMark{Subject: s, Partition: p}] = b.stamp.Serial
	if len(a.marks) > replica.FeedMarksMax {
		clear(a.marks)
		for _, s := range a.subjects {
			a.marks[replica.FeedMark{Subject: s, Partition: replica.AnyPartition}] = b.stamp.Serial
		}
	}
}

// Step returns the answers that are due, and when it has to be called again. The time is zero if no call is needed.
func (b *Board) Step(now time.Time) (answers []Answer, next time.Time) {
	b.waiters = slices.DeleteFunc(b.waiters, func(a *waitingMember) bool {
		switch isLate := !now.Before(a.until); {
		case a.reply != nil && (isLate || len(a.marks) > 0):
			b.answer(now, a)
		case isLate:
			b.setSubjects(a, nil)
			return true
		}
		next = earliest(next, a.until)
		return false
	})
	answers, b.answers = b.answers, nil
	return answers, next
}

// answer responds to the pending request of the member a. The change notifications are kept until
// the member acknowledges them, because the response may be lost.
func (b *Board) answer(now time.Time, a *waitingMember) {
	marks := slices.SortedFunc(maps.Keys(a.marks), func(x, y replica.FeedMark) int {
		return cmp.Or(cmp.Compare(x.Subject, y.Subject), cmp.Compare(x.Partition, y.Partition))
	})
	b.answers = append(b.answers, Answer{a.reply, replica.AwaitChangesAnswer{Marks: marks, Stamp: b.stamp}})
	a.reply = nil
	a.until = now.Add(forgetAfter)
}

// earliest returns the earlier time. If a is zero, it returns b.
func earliest(a, b time.Time) time.Time {
	if a.IsZero() || b.Before(a) {
		return b
	}
	return a
}
