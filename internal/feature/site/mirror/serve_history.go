package mirror

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/ringd/ringd/internal/feature/site/mirror/mirrorpb"
	"github.com/ringd/ringd/replica"
)

// countsMax is the maximum number of answer counters that a source keeps for one mirror. A counter
// that has gone backwards reveals a rollback of the source (see answerCount).
//
// When an operator resumes the mirror after a rollback, it switches to the next counter. If the old
// counter kept rising, it would hide the rollback from mirrors further down the chain.
const countsMax = 16

// history returns the data from which a mirror detects that this site has lost writes, including an
// incremented answer counter. It must be called after the requested keys were read, so that any
// disk snapshot that contains the new count also contains the states that were sent.
func (s *sourceServer) history(ctx context.Context, r *mirrorpb.Read) (*mirrorpb.History, error) {
	self, expected := s.Member.State().ClusterID, r.Expected.Marks
	hasMarks, err := s.hasMarks(ctx, self, expected)
	if err != nil {
		return nil, err
	}
	out := &mirrorpb.History{LacksMarks: !hasMarks}
	own := &mirrorpb.Mark{Source: self, Mirror: fmt.Sprintf("%s.%d", s.Link.ClusterID, r.Expected.Resumes%countsMax)}
	isOwn := func(m *mirrorpb.Mark) bool { return m.Source == self && m.Mirror == own.Mirror }
	if hasMarks && (len(r.Keys) > 0 || !slices.ContainsFunc(expected, isOwn)) {
		out.Marks, err = s.newMarks(ctx, own)
		if err != nil {
			return nil, err
		}
	}
	clusterState := s.Member.State()
	lostIn := clusterState.Histories[s.Type.Name].LostIn
	out.LostInGeneration = lostIn.Generation
	out.LostInNumber = lostIn.Number
	out.HasLostInRole = lostIn.Compare(clusterState.BucketTypes[s.Type.Name].Sharing.HomeMovedIn) > 0
	return out, nil
}

// hasMarks reports whether this site's stored answer counters are at least as high as marks, the
// counts that a mirror has seen. If not, this site was rolled back.
func (j *Job) hasMarks(ctx context.Context, self string, marks []*mirrorpb.Mark) (bool, error) {
	if len(marks) > marksMax {
		return false, malformed("too many history counters")
	}
	for _, m := range marks {
		if m.Source != self {
			continue
		}
		stored, _, err := j.readValue(ctx, replica.MirrorCountKey(j.Type.Name, m.Mirror))
		if err != nil || decodeNumber(stored) < m.Count {
			return false, err
		}
	}
	return true, nil
}

// newMarks increments this site's stored count of answers to the mirror, sets own.Count to the new
// count, and returns own. If this site is itself a mirror, the counts received from its sources are
// appended.
func (s *sourceServer) newMarks(ctx context.Context, own *mirrorpb.Mark) ([]*mirrorpb.Mark, error) {
	err := s.updateValue(ctx, replica.MirrorCountKey(s.Type.Name, own.Mirror), func(stored []byte) []byte {
		if own.Count == 0 {
			own.Count = decodeNumber(stored) + 1
		}
		return strconv.AppendUint(nil, max(own.Count, decodeNumber(stored)), 10) // concurrent answers share a count
	})
	switch {
	case err != nil:
		return nil, fmt.Errorf("updating the counter by which the mirror detects a rollback of its source: %w", err)
	case !s.Type.IsMirror():
		return []*mirrorpb.Mark{own}, nil
	}
	inherited, err := s.readLineage(ctx)
	return append([]*mirrorpb.Mark{own}, packMarks(inherited.Marks)...), err
}
