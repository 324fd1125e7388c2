package mirror

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/internal/site/mirror/mirrorpb"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// A mirror takes the states of its source only while the source's history is unbroken. Each answer with states says where that
// history stands (servehistory.go). The copier judges that, and stores it, before it writes one of the states.

// marksMax bounds the marks that a mirror keeps: one for each site and relay through which its keys have come.
const marksMax = 64

// ErrStopped is wrapped in the error of a mirror whose source's history has broken.
var ErrStopped = replica.Errorf(replica.KindPrecondition, "the mirror has stopped, and keeps its keys")

// lineage is what a mirror knows of the histories from which its keys have come.
type lineage struct {
	// Deletion and HomeMovedIn are as in origin. The lineage ends when they change.
	Deletion    uint64     `json:"deletion,omitempty"`
	HomeMovedIn ring.Epoch `json:"home_moved_in,omitzero"`
	// Source is the cluster id of the present source, and LostIn its state.History.LostIn.
	Source string     `json:"source"`
	LostIn ring.Epoch `json:"lost_in,omitzero"`
	Marks  []mark     `json:"marks,omitempty"`
	// Break says what has happened to a source. The mirror copies from no site until a person has cleared this.
	Break string `json:"break,omitempty"`
	// Resumes is how often a person has done that.
	Resumes uint32 `json:"resumes,omitempty"`
}

// mark says that a site had counted a number of answers to one of its mirrors. A site with a lower count has gone back in time.
type mark struct {
	Source string `json:"source"`
	Mirror string `json:"mirror"`
	Count  uint64 `json:"count"`
}

// after returns the lineage after an answer of a source. HasKeys says that the mirror may have something to lose.
func (l lineage) after(source string, h *mirrorpb.History, hasKeys bool) lineage {
	lostIn, isKnown := ring.Epoch{Generation: h.LostInGeneration, Number: h.LostInNumber}, l.Source == source
	switch {
	case l.Break != "":
	case isKnown && lostIn != l.LostIn && lostIn != ring.Epoch{}, !isKnown && hasKeys && h.HasLostInRole:
		l.Break = "has lost data, was recovered, or has followed a source that has"
	case h.LacksMarks || isKnown && lostIn != l.LostIn:
		l.Break = "was put back from a copy of its disks, or has lost data"
	default:
		l.Marks = joinMarks(l.Marks, h.Marks)
	}
	l.Source, l.LostIn = source, lostIn
	return l
}

func joinMarks(marks []mark, more []*mirrorpb.Mark) []mark {
	marks = slices.Clone(marks)
	for _, m := range more {
		if i := slices.IndexFunc(marks, func(o mark) bool { return o.Source == m.Source && o.Mirror == m.Mirror }); i >= 0 {
			marks[i].Count = max(marks[i].Count, m.Count)
		} else if len(marks) < marksMax {
			marks = append(marks, mark{m.Source, m.Mirror, m.Count})
		}
	}
	return marks
}

func packMarks(marks []mark) (packed []*mirrorpb.Mark) {
	for _, m := range marks {
		packed = append(packed, &mirrorpb.Mark{Source: m.Source, Mirror: m.Mirror, Count: m.Count})
	}
	return packed
}

func (j *Job) lineageKey() replica.Key { return j.ownKey("lineage") }

// decodeLineage returns an empty lineage unless the stored one is of the time since the site last became a mirror.
func (j *Job) decodeLineage(stored []byte) (l lineage) {
	present := j.origin(0)
	if json.Unmarshal(stored, &l) != nil || l.Deletion != present.Deletion || l.HomeMovedIn != present.HomeMovedIn {
		return lineage{Deletion: present.Deletion, HomeMovedIn: present.HomeMovedIn}
	}
	return l
}

func (j *Job) readLineage(ctx context.Context) (lineage, error) {
	stored, _, err := j.readValue(ctx, j.lineageKey())
	return j.decodeLineage(stored), err
}

func (j *Job) editLineage(ctx context.Context, edit func(lineage) lineage) (l lineage, _ error) {
	err := j.updateValue(ctx, j.lineageKey(), func(stored []byte) []byte {
		l = edit(j.decodeLineage(stored))
		next, _ := json.Marshal(l) // texts and numbers can be encoded
		return next
	})
	if err != nil {
		return l, fmt.Errorf("the mirror can't store the history of its source: %w", err)
	}
	return l, nil
}

// readUnbroken returns the states that the source has of the first keys, or an error if the mirror must not take them. Without
// keys, it only checks the source.
func (c *copier) readUnbroken(ctx context.Context, keys []*mirrorpb.Key) ([]causal.Sibling, error) {
	known, err := c.readLineage(ctx)
	if err != nil {
		return nil, err
	}
	states, history, err := c.source.read(ctx, &mirrorpb.Read{Keys: keys, Expected: &mirrorpb.Expected{Marks: packMarks(known.Marks), Resumes: known.Resumes}})
	if err == nil && history != nil { // a source of an older release has none
		known, err = c.noteHistory(ctx, known, history)
	}
	if err == nil && known.Break != "" {
		err = fmt.Errorf("the source %s, so %w", known.Break, ErrStopped)
	}
	return states, err
}

func (c *copier) noteHistory(ctx context.Context, known lineage, h *mirrorpb.History) (lineage, error) {
	hasKeys := known.Source != "" || known.HomeMovedIn != ring.Epoch{} || c.origin(0).LostIn != ring.Epoch{}
	if !hasKeys && h.HasLostInRole { // the mirror may have copied with an older release
		first, err := c.readCheckpoint(ctx, 0)
		if err != nil {
			return known, err
		}
		hasKeys = first.Origin != origin{} && first.Origin.Deletion == known.Deletion
	}
	source := c.Link.ClusterID
	stored, err := c.editLineage(ctx, func(l lineage) lineage {
		if l.Resumes != known.Resumes {
			return l // the answer is about marks that a person has just given up
		}
		return l.after(source, h, hasKeys)
	})
	if err == nil && stored.Resumes != known.Resumes {
		err = replica.Errorf(replica.KindAborted, "the mirror was just told to follow its source")
	}
	return stored, err
}

// HasStopped reports whether a mirror copies nothing, because the history of a source has broken.
func HasStopped(ctx context.Context, m Member, t replica.BucketType) (bool, error) {
	job := Job{Member: m, Type: t}
	l, err := job.readLineage(ctx)
	return l.Break != "", err
}

// Lineage returns what a mirror knows of its sources' histories, for [HasGoneBack] at a source.
func Lineage(ctx context.Context, m Member, t replica.BucketType) (json.RawMessage, error) {
	job := Job{Member: m, Type: t}
	l, err := job.readLineage(ctx)
	if err != nil {
		return nil, err
	}
	return json.Marshal(l)
}

// HasGoneBack reports whether this site may lack states that it has given to the mirror with that [Lineage]. The mirror
// has then stopped, or stops at its next read.
func HasGoneBack(ctx context.Context, m Member, t replica.BucketType, ofMirror json.RawMessage) (bool, error) {
	var l lineage
	if json.Unmarshal(ofMirror, &l) != nil {
		return false, malformed("a lineage that can't be decoded")
	}
	job, self := Job{Member: m, Type: t}, m.State().ClusterID
	hasMarks, err := job.hasMarks(ctx, self, packMarks(l.Marks))
	lostIn := m.State().Histories[t.Name].LostIn
	h := &mirrorpb.History{LacksMarks: !hasMarks, LostInGeneration: lostIn.Generation, LostInNumber: lostIn.Number}
	return l.after(self, h, false).Break != "", err
}

// Resume has a mirror that has stopped accept the history that its source has now. The caller must first apply state.NoteLoss for
// the type, so that all keys are compared, and the mirror's own mirrors stop.
func Resume(ctx context.Context, job Job) error {
	_, err := job.editLineage(ctx, func(l lineage) lineage {
		if l.Break != "" {
			l.Break, l.Marks, l.Resumes = "", nil, l.Resumes+1
		}
		return l
	})
	return err
}
