package mirror

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/ringd/ringd/internal/feature/site/mirror/mirrorpb"
	"github.com/ringd/ringd/internal/feature/site/pass"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// checkpoint records how far a section (a subset of the keys) has been copied. An older checkpoint
// stays valid, so concurrent copiers may safely overwrite each other's checkpoints.
type checkpoint struct {
	Origin checkpointOrigin `json:"origin"`
	// Positions holds the position in the source's change feed for each source partition. The initial
	// positions predate the first comparison of keys, and they advance without gaps.
	Positions map[uint32][]byte `json:"positions"`
	// ComparedAt is when the last comparison ended. It is zero until the first copy is complete.
	ComparedAt time.Time `json:"compared_at,omitzero"`
	// Bucket and Key are where the current comparison resumes.
	Bucket []byte `json:"bucket,omitempty"`
	Key    []byte `json:"key,omitempty"`
	// DemotedAt is when the source was demoted, or 0. IsFinal is true if a full comparison has run
	// since.
	DemotedAt int64 `json:"demoted_at,omitempty"`
	IsFinal   bool  `json:"is_final,omitempty"`
	// Asked identifies the operator's latest request for a comparison (state.LinkedType.CompareAsked).
	// IsAsked is true until that comparison has finished.
	Asked   uint64 `json:"asked,omitempty"`
	IsAsked bool   `json:"is_asked,omitempty"`

	// replaces is the causal context of the stored checkpoint, for overwriting it conditionally.
	replaces causal.Context
}

// checkpointOrigin identifies the state of both sites in which a checkpoint was made. The checkpoint is
// invalid once any field changes.
type checkpointOrigin struct {
	// ClusterID and Feed identify the source cluster and its change feed.
	ClusterID string `json:"cluster_id"`
	Feed      uint64 `json:"feed"`
	// Deletion changes when the mirror's site deletes the bucket type. HomeMovedIn changes when that
	// site is promoted or demoted, which means that its own clients may have written keys.
	Deletion    uint64     `json:"deletion,omitempty"`
	HomeMovedIn ring.Epoch `json:"home_moved_in,omitzero"`
	// LostIn changes when the mirror's site may have lost keys that the checkpoint counts as copied.
	LostIn ring.Epoch `json:"lost_in,omitzero"`
}

func (j *Job) checkpointKey(s sectionID) replica.Key { return j.ownKey(fmt.Sprint(s)) }

func (j *Job) origin(feed uint64) checkpointOrigin {
	clusterState, name := j.Member.State(), j.Type.Name
	return checkpointOrigin{
		j.Link.ClusterID, feed, clusterState.DeletedTypes[name].Number, j.Type.Sharing.HomeMovedIn,
		clusterState.Histories[name].LostIn,
	}
}

// readCheckpoint returns the stored checkpoint of section s (a subset of the keys). If the
// checkpoint is missing or can't be decoded, the result's Origin is zero.
func (j *Job) readCheckpoint(ctx context.Context, s sectionID) (checkpoint, error) {
	found, err := j.Member.Get(ctx, replica.Get{Key: j.checkpointKey(s)})
	stored := checkpoint{replaces: found.Context}
	if found.Object.Live() && json.Unmarshal(found.Object.State().Value, &stored) != nil {
		stored.Origin = checkpointOrigin{}
	}
	return stored, err
}

// resumeAt returns the checkpoint from which the copying of a section (a subset of the keys)
// resumes. The result has no positions if the section must start over. It returns an error if the
// source may be behind the mirror.
func (j *Job) resumeAt(stored checkpoint, source *mirrorpb.Description) (checkpoint, error) {
	present := j.origin(source.Feed)
	hasCopied := stored.Origin != checkpointOrigin{} && stored.Origin.Deletion == present.Deletion
	beforeLoss := present
	if stored.Origin.LostIn != present.LostIn {
		// Following a recovered source counts as a loss here, and the recovery has reset the source's feed.
		beforeLoss.LostIn = stored.Origin.LostIn
		beforeLoss.Feed = stored.Origin.Feed
	}
	switch isEmpty := !hasCopied && present.HomeMovedIn == (ring.Epoch{}); {
	case stored.Origin == present && !stored.hasExpired(source):
		if stored.DemotedAt != source.DemotedAt {
			stored.DemotedAt = source.DemotedAt
			stored.IsFinal = false
			stored.Bucket = nil
			stored.Key = nil
		}
		return stored, nil
	case stored.Origin != beforeLoss && !source.IsHome && !isEmpty:
		return checkpoint{}, replica.Errorf(replica.KindPrecondition,
			"site %q is not the home of bucket type %q, and may lack writes that its mirror has: promote that site or the mirror, or link the mirror with the home site",
			j.Link.Site, j.Type.Name)
	}
	return checkpoint{Origin: present, DemotedAt: source.DemotedAt, replaces: stored.replaces}, nil
}

// isDue reports whether the checkpoint's keys are due to be compared with the source. A ComparedAt
// far in the future comes from a wrong clock, and also makes them due.
func (c checkpoint) isDue(now time.Time) bool {
	needsFinalPass := c.DemotedAt != 0 && !c.IsFinal
	return c.IsAsked || needsFinalPass || now.Sub(c.ComparedAt).Abs() >= pass.DefaultConfig().CompareEvery
}

// hasExpired reports whether c.Positions is empty, or has a position older than the retention of
// the source's change feed.
func (c checkpoint) hasExpired(source *mirrorpb.Description) bool {
	for _, encoded := range c.Positions {
		at, err := replica.DecodePosition(encoded)
		if err != nil ||
			at.HasExpired(time.UnixMilli(source.NowUnixMs), time.Duration(source.RetentionMs)*time.Millisecond) {
			return true
		}
	}
	return len(c.Positions) == 0
}

// storeCheckpoint stores c as the checkpoint of section s (a subset of the keys). If isFirst is
// set, the section is starting over, and the write fails if another copier stored its checkpoint
// first. This ensures that all copiers start at feed positions taken before any of them read a key.
func (j *Job) storeCheckpoint(ctx context.Context, s sectionID, c checkpoint, isFirst bool) (err error) {
	w := replica.Write{Key: j.checkpointKey(s), ContentType: "application/json", Request: j.runtime().NewRequestID()}
	if isFirst {
		w.Context = c.replaces
		w.IfAbsent = c.replaces.Empty()
		w.IfMatch = !c.replaces.Empty()
	}
	w.Value, err = json.Marshal(c)
	if err == nil {
		_, err = j.Member.Write(ctx, w)
	}
	if err != nil {
		return fmt.Errorf("the mirror can't store its progress: %w", err)
	}
	return nil
}
