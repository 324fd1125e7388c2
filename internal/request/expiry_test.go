package request

import (
	"context"
	"slices"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/ring"
)

// lateClockMember is a member that learns the time during its first read. Its only value is a flag that has expired.
type lateClockMember struct {
	*instantMember
	hasRead bool
}

func newLearning() *lateClockMember {
	m := &lateClockMember{instantMember: newInstant()}
	flags := m.state.BucketTypes[replica.DefaultBucketType]
	flags.Data.Kind = crdt.Flag
	m.state.BucketTypes[replica.DefaultBucketType] = flags
	m.state.Ring = must(m.state.Ring.WithSlots(ring.Epoch{Generation: 1, Number: 1}, slices.Repeat([][]ring.MemberID{{{1}}}, m.state.Ring.Partitions())))
	return m
}

func (m *lateClockMember) TimeOfDay() clock.Span {
	if m.hasRead {
		return m.instantMember.TimeOfDay()
	}
	return clock.Unknown(time.Now())
}

func (*lateClockMember) Alive() map[ring.MemberID]bool { return nil }

func (m *lateClockMember) Parts(context.Context, replica.Parts, replica.Options) (quorum.Parts, error) {
	m.hasRead = true
	flag := objectOf(causal.Sibling{Value: crdt.Enabled, Expiry: time.Now().Add(-time.Hour).UnixMilli()})
	return quorum.Parts{Parts: []quorum.Part{{Name: crdt.Part{}.Name("k"), Object: flag}}, Done: true}, nil
}

func (m *lateClockMember) Scan(ctx context.Context, _ ring.PartitionID, ask replica.Parts, o replica.Options) (quorum.Parts, error) {
	return m.Parts(ctx, ask, o)
}

func TestATimeThatIsLearnedDuringAReadHidesWhatHasExpired(t *testing.T) {
	fetched := must(New(newLearning(), nil).fetch(t.Context(), &ringdv1.FetchRequest{Key: dividedKey}))
	equal(t, "the entries of a fetch", len(fetched.Entries), 0)
	scanned := must(New(newLearning(), nil).records.Scan(t.Context(), &ringdv1.ScanRequest{Bucket: dividedKey.Bucket}))
	equal(t, "the records of a scan", len(scanned.Records), 0)
}

func TestWithoutTheTimeAnExpiredRecordReplacesNothing(t *testing.T) {
	past := time.Now().Add(-time.Hour).UnixMilli()
	entry := &ringdv1.Record{Key: dividedKey, Entry: &ringdv1.Entry{Value: &ringdv1.Entry_Flag{Flag: true}}, ExpiryUnixMs: &past}
	_, err := New(newLearning(), nil).records.RestoreRecord(t.Context(), entry, true)
	equal(t, "the error of an entry", err, error(replica.TimeUnknown("whether the value has expired")))

	plain := &ringdv1.Record{Key: dividedKey, Siblings: []*ringdv1.Sibling{{ExpiryUnixMs: past}}}
	_, err = New(&lateClockMember{instantMember: newInstant()}, nil).records.RestoreRecord(t.Context(), plain, true)
	equal(t, "the error of a value", err, error(replica.TimeUnknown("whether the value has expired")))
}
