package wire

import (
	"fmt"
	"time"

	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// stampFields is an upper bound for the encoded size of a replica.FeedStamp plus the other
// non-repeated fields of its message.
const stampFields = 40

func checkAwaitChanges(m replica.AwaitChanges) error {
	if len(m.Subjects) > replica.FeedSubjectsMax {
		return fmt.Errorf("a long poll waits for too many bucket types, buckets or collections: %d, and the limit is %d",
			len(m.Subjects), replica.FeedSubjectsMax)
	}
	for i := 1; i < len(m.Subjects); i++ {
		if m.Subjects[i-1] >= m.Subjects[i] {
			return fmt.Errorf("a long poll's list of bucket types, buckets and collections is unsorted, or has a duplicate, at index %d", i)
		}
	}
	return nil
}

func sizeOfAwaitChanges(m replica.AwaitChanges) int { return stampFields + 4*len(m.Subjects) }

func packAwaitChanges(m replica.AwaitChanges) (*peerpb.AwaitChanges, error) {
	out := &peerpb.AwaitChanges{Incarnation: m.Heard.Incarnation, Serial: m.Heard.Serial, HoldMs: uint32(m.Hold.Milliseconds())}
	for _, s := range m.Subjects {
		out.Subjects = append(out.Subjects, uint32(s))
	}
	return out, nil
}

func unpackAwaitChanges(m *peerpb.AwaitChanges) (replica.AwaitChanges, error) {
	out := replica.AwaitChanges{
		Heard: replica.FeedStamp{Incarnation: m.GetIncarnation(), Serial: m.GetSerial()},
		Hold:  time.Duration(m.GetHoldMs()) * time.Millisecond,
	}
	for _, s := range m.GetSubjects() {
		out.Subjects = append(out.Subjects, replica.FeedSubject(s))
	}
	return out, nil
}

func checkAwaitChangesAnswer(m replica.AwaitChangesAnswer) error {
	if len(m.Marks) > replica.FeedMarksMax {
		return fmt.Errorf("too many change notifications: %d, and the limit is %d", len(m.Marks), replica.FeedMarksMax)
	}
	return nil
}

func sizeOfAwaitChangesAnswer(m replica.AwaitChangesAnswer) int { return stampFields + 8*len(m.Marks) }

func packAwaitChangesAnswer(m replica.AwaitChangesAnswer) (*peerpb.AwaitChangesAnswer, error) {
	out := &peerpb.AwaitChangesAnswer{Incarnation: m.Stamp.Incarnation, Serial: m.Stamp.Serial}
	for _, mark := range m.Marks {
		out.Marks = append(out.Marks, uint64(mark.Subject)<<32|uint64(mark.Partition))
	}
	return out, nil
}

func unpackAwaitChangesAnswer(m *peerpb.AwaitChangesAnswer) (replica.AwaitChangesAnswer, error) {
	out := replica.AwaitChangesAnswer{Stamp: replica.FeedStamp{Incarnation: m.GetIncarnation(), Serial: m.GetSerial()}}
	for _, mark := range m.GetMarks() {
		out.Marks = append(out.Marks, replica.FeedMark{
			Subject:   replica.FeedSubject(mark >> 32),
			Partition: ring.PartitionID(mark),
		})
	}
	return out, nil
}
