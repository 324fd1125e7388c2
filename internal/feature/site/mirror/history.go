package mirror

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/ringd/ringd/internal/feature/site/mirror/mirrorpb"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// A mirror copies from its source only while the source's history is unbroken: the source has not
// lost data or been rolled back. Whenever the source sends the states of keys, it also describes
// that history (serve_history.go). The copier checks and stores the description before it writes
// any of the states.

// marksMax is the maximum number of answerCounts that a mirror stores. It needs one for each hop in
// the chain of sites through which its keys were copied.
const marksMax = 64

// ErrStopped is wrapped in the error of a mirror that has stopped copying because its source lost
// data or was rolled back.
var ErrStopped = replica.Errorf(replica.KindPrecondition, "the mirror has stopped, and keeps its keys")

// sourceHistory is a mirror's record of its sources' histories, used to detect that a source has lost
// data.
type sourceHistory struct {
	// Deletion changes when this site deletes the bucket type, and HomeMovedIn when this site is
	// promoted or demoted. The record is discarded when either changes.
	Deletion    uint64     `json:"deletion,omitempty"`
	HomeMovedIn ring.Epoch `json:"home_moved_in,omitzero"`
	// Source is the cluster id of the current source. LostIn is the epoch in which that source last
	// lost, or may have lost, writes (state.History.LostIn).
	Source string        `json:"source"`
	LostIn ring.Epoch    `json:"lost_in,omitzero"`
	Marks  []answerCount `json:"marks,omitempty"`
	// Break describes how the source lost data, or is empty if it has not. While Break is set, the
	// mirror copies nothing. Only an operator can clear it.
	Break string `json:"break,omitempty"`
	// Resumes counts how often an operator has cleared Break.
	Resumes uint32 `json:"resumes,omitempty"`
}

// answerCount records how many answers a source had given to one of its mirrors. A source that later shows
// a lower count was rolled back. The protocol calls this a mark.
type answerCount struct {
	Source string `json:"source"`
	Mirror string `json:"mirror"`
	Count  uint64 `json:"count"`
}

// after returns l, updated with the history h that the given source has reported. hasKeys is true
// if the mirror may already hold keys that it could lose.
func (l sourceHistory) after(source string, h *mirrorpb.History, hasKeys bool) sourceHistory {
	lostIn := ring.Epoch{Generation: h.LostInGeneration, Number: h.LostInNumber}
	isKnown := l.Source == source
	switch {
	case l.Break != "":
	case isKnown && lostIn != l.LostIn && lostIn != ring.Epoch{}, !isKnown && hasKeys && h.HasLostInRole:
		l.Break = "has lost data, was recovered, or has followed a source that has"
	case h.LacksMarks, isKnown && lostIn != l.LostIn:
		l.Break = "was put back from a copy of its disks, or has lost data"
	default:
		l.Marks = joinMarks(l.Marks, h.Marks)
	}
	l.Source, l.LostIn = source, lostIn
	return l
}

func joinMarks(marks []answerCount, more []*mirrorpb.Mark) []answerCount {
	marks = slices.Clone(marks)
	for _, m := range more {
		i := slices.IndexFunc(marks, func(o answerCount) bool { return o.Source == m.Source && o.Mirror == m.Mirror })
		if i >= 0 {
			marks[i].Count = max(marks[i].Count, m.Count)
		} else if len(marks) < marksMax {
			marks = append(marks, answerCount{m.Source, m.Mirror, m.Count})
		}
	}
	return marks
}

func packMarks(marks []answerCount) (packed []*mirrorpb.Mark) {
	for _, m := range marks {
		packed = append(packed, &mirrorpb.Mark{Source: m.Source, Mirror: m.Mirror, Count: m.Count})
	}
	return packed
}

func (j *Job) lineageKey() replica.Key { return j.ownKey("lineage") }

// decodeLineage decodes the stored history. It returns an empty history if the stored one predates
// the last time that the site became a mirror.
func (j *Job) decodeLineage(stored []byte) (l sourceHistory) {
	present := j.origin(0)
	if json.Unmarshal(stored, &l) != nil || l.Deletion != present.Deletion || l.HomeMovedIn != present.HomeMovedIn {
		return sourceHistory{Deletion: present.Deletion, HomeMovedIn: present.HomeMovedIn}
	}
	return l
}

func (j *Job) readLineage(ctx context.Context) (sourceHistory, error) {
	stored, _, err := j.readValue(ctx, j.lineageKey())
	return j.decodeLineage(stored), err
}

func (j *Job) editLineage(ctx context.Context, edit func(sourceHistory) sourceHistory) (l sourceHistory, _ error) {
	err := j.updateValue(ctx, j.lineageKey(), func(stored []byte) []byte {
		l = edit(j.decodeLineage(stored))
		next, _ := json.Marshal(l) // can't fail for strings and numbers
		return next
	})
	if err != nil {
		return l, fmt.Errorf("the mirror can't store the history of its source: %w", err)
	}
	return l, nil
}

// readUnbroken reads the states of keys from the source, which may answer for only a prefix of the
// list (at least one key). It returns an error if the source has lost data or was rolled back. If
// keys is empty, it performs only that check.
func (c *copier) readUnbroken(ctx context.Context, keys []*mirrorpb.Key) ([]causal.Sibling, error) {
	known, err := c.readLineage(ctx)
	if err != nil {
		return nil, err
	}
	states, history, err := c.source.read(ctx, &mirrorpb.Read{
		Keys:     keys,
		Expected: &mirrorpb.Expected{Marks: packMarks(known.Marks), Resumes: known.Resumes},
	})
	if err == nil && history != nil { // older releases send no history
		known, err = c.recordHistory(ctx, known, history)
	}
	if err == nil && known.Break != "" {
		err = fmt.Errorf("the source %s, so %w", known.Break, ErrStopped)
	}
	return states, err
}

func (c *copier) recordHistory(ctx context.Context, known sourceHistory, h *mirrorpb.History) (sourceHistory, error) {
	hasKeys := known.Source != "" || known.HomeMovedIn != ring.Epoch{} || c.origin(0).LostIn != ring.Epoch{}
	if !hasKeys && h.HasLostInRole { // an older release may have copied keys without recording their source
		first, err := c.readCheckpoint(ctx, 0)
		if err != nil {
			return known, err
		}
		hasKeys = first.Origin != checkpointOrigin{} && first.Origin.Deletion == known.Deletion
	}
	source := c.Link.ClusterID
	stored, err := c.editLineage(ctx, func(l sourceHistory) sourceHistory {
		if l.Resumes != known.Resumes {
			return l // h is stale: an operator has resumed the mirror, which discards l.Marks
		}
		return l.after(source, h, hasKeys)
	})
	if err == nil && stored.Resumes != known.Resumes {
		err = replica.Errorf(replica.KindAborted,
			"recording the source's history: an operator has resumed the mirror meanwhile")
	}
	return stored, err
}

// HasStopped reports whether the mirror of t has stopped copying because its source lost data or
// was rolled back.
func HasStopped(ctx context.Context, m Member, t replica.BucketType) (bool, error) {
	job := Job{Member: m, Type: t}
	l, err := job.readLineage(ctx)
	return l.Break != "", err
}

// Lineage returns this mirror's encoded record of its sources' histories. A source passes the
// record to [WasRolledBack] to detect a loss of its own data.
func Lineage(ctx context.Context, m Member, t replica.BucketType) (json.RawMessage, error) {
	job := Job{Member: m, Type: t}
	l, err := job.readLineage(ctx)
	if err != nil {
		return nil, err
	}
	return json.Marshal(l)
}

// WasRolledBack reports whether this site may have lost writes that it has already sent to a
// mirror. If so, the mirror has stopped, or will stop at its next read. ofMirror is the result of
// [Lineage] at that mirror.
func WasRolledBack(ctx context.Context, m Member, t replica.BucketType, ofMirror json.RawMessage) (bool, error) {
	var l sourceHistory
	if json.Unmarshal(ofMirror, &l) != nil {
		return false, malformed("a history record that can't be decoded")
	}
	job, self := Job{Member: m, Type: t}, m.State().ClusterID
	hasMarks, err := job.hasMarks(ctx, self, packMarks(l.Marks))
	lostIn := m.State().Histories[t.Name].LostIn
	h := &mirrorpb.History{LacksMarks: !hasMarks, LostInGeneration: lostIn.Generation, LostInNumber: lostIn.Number}
	return l.after(self, h, false).Break != "", err
}

// Resume restarts a mirror that stopped because its source lost data. The caller must first apply
// state.NoteLoss for the bucket type, so that all keys are compared, and any sites that copy from
// this mirror stop in turn.
func Resume(ctx context.Context, job Job) error {
	_, err := job.editLineage(ctx, func(l sourceHistory) sourceHistory {
		if l.Break != "" {
			l.Break = ""
			l.Marks = nil
			l.Resumes++
		}
		return l
	})
	return err
}
