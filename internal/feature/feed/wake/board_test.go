package wake

import (
	"slices"
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// The hub is tested through readers, in package feed and in the simulation.

func TestSubjectsStayTheSame(t *testing.T) {
	if got := SubjectOf("t", "b", "c/"); got != 0x70c5c1c2 {
		t.Errorf("the subject is %#x", got)
	}
}

func TestBoard(t *testing.T) {
	b, now, s := NewBoard(1), time.Unix(1, 0), SubjectOf("t", "b", "c/")
	// wants makes a request, and checks the partitions of its marks.
	wants := func(what string, heard replica.FeedStamp, want ...ring.PartitionID) replica.FeedStamp {
		t.Helper()
		b.Await(now, ring.MemberID{1}, replica.AwaitChanges{Subjects: []replica.FeedSubject{s}, Heard: heard}, func(replica.Message) {})
		answers, _ := b.Step(now)
		m := answers[0].Message
		if !slices.EqualFunc(m.Marks, want, func(m replica.FeedMark, p ring.PartitionID) bool { return m.Partition == p }) {
			t.Errorf("%s: the marks are %v, want %v", what, m.Marks, want)
		}
		return m.Stamp
	}
	note := func(p ring.PartitionID, bucket, collection string) {
		b.Note(replica.Touched{Partition: p, Type: "t", Bucket: bucket, Collection: collection})
	}
	first := wants("a new subject", replica.FeedStamp{}, replica.AnyPartition)
	note(1, "b", "other/")
	note(2, "other", "c/")
	note(3, "b", "c/")
	wants("changes between two requests", first, 3)
	wants("a lost answer", first, 3)
	heard := wants("a stamp from before a restart", replica.FeedStamp{Incarnation: 2, Serial: 1000}, 3)
	note(3, "b", "c/")
	heard = wants("a change while the answer was under way", heard, 3)
	wants("no change", heard)
	for p := range ring.PartitionID(replica.FeedMarksMax + 1) {
		note(p, "b", "c/")
	}
	heard = wants("too many marks", heard, replica.AnyPartition)
	if _, next := b.Step(now.Add(forgetAfter)); !next.IsZero() || len(b.bySubject) > 0 {
		t.Error("the board keeps a member that has stopped asking")
	}
	wants("a member that was forgotten", heard, replica.AnyPartition)
}
