package state

import (
	"maps"
	"slices"

	"github.com/ringd/ringd/replica"
)

// SetReadOnly sets replica.Sharing.ReadOnly for the listed bucket types. A type can be read-only
// only while it has a receive-only link from another site.
type SetReadOnly struct {
	Types    []string `json:"types"`
	ReadOnly bool     `json:"read_only,omitempty"`
}

// AskComparison requests a full comparison of a bucket type with a linked site, by raising
// LinkedType.CompareAsked.
type AskComparison struct {
	Site string `json:"site"`
	Type string `json:"type"`
	// At is the time of the request, in Unix milliseconds. It keeps LinkedType.CompareAsked increasing
	// even if the type is unlinked and linked again.
	At uint64 `json:"at"`
}

// IsOneWay reports whether writes travel in only one direction.
func (d Direction) IsOneWay() bool { return d.Sends != d.Receives }

// follows reports whether bucketType has a receive-only link from another site.
func (s *State) follows(bucketType string) bool {
	for _, l := range s.Links {
		if l.Types[bucketType].Direction == (Direction{Receives: true}) {
			return true
		}
	}
	return false
}

func (s *State) setReadOnly(c SetReadOnly) error {
	for _, name := range c.Types {
		t, ok := s.BucketTypes[name]
		switch {
		case !ok:
			return replica.NoBucketType(name)
		case t.IsMirror() && !c.ReadOnly:
			return t.CheckNoMirror()
		case t.IsMirror():
			continue
		case c.ReadOnly && (t.Linearizable || !s.follows(name)):
			return replica.Errorf(replica.KindPrecondition,
				"bucket type %q can't be read-only here: that needs a link which only receives the type from another site", name)
		}
		t.Sharing.ReadOnly = c.ReadOnly
		s.BucketTypes[name] = t
	}
	return nil
}

// clearObsoleteReadOnly makes read-only types writable again if they no longer have a receive-only link.
func (s *State) clearObsoleteReadOnly() {
	for name, t := range s.BucketTypes {
		if t.Sharing.ReadOnly && !s.follows(name) {
			t.Sharing.ReadOnly = false
			s.BucketTypes[name] = t
		}
	}
}

// HasSentBeyond reports whether this site replicates bucketType, or has ever replicated it, to a
// cluster other than clusterID.
func (s *State) HasSentBeyond(bucketType, clusterID string) bool {
	return slices.ContainsFunc(s.sentTo(bucketType), func(id string) bool { return id != clusterID })
}

// sentTo returns the ids of up to two clusters to which bucketType is or was replicated, from
// History.SentTo and the current links.
func (s *State) sentTo(bucketType string) []string {
	ids := slices.Clone(s.Histories[bucketType].SentTo)
	for _, site := range s.SitesOf(bucketType) {
		l := s.Links[site]
		if l.Types[bucketType].Direction.Sends && !slices.Contains(ids, l.ClusterID) && len(ids) < 2 {
			ids = append(ids, l.ClusterID)
		}
	}
	return ids
}

// recordSentTo saves in History.SentTo the clusters to which l's types are being sent. Call it before
// l is changed or removed.
func (s *State) recordSentTo(l Link) {
	for name, t := range l.Types {
		if t.Direction.Sends && !s.BucketTypes[name].Linearizable && s.keepsHistories() {
			s.editHistory(name, func(h *History) { h.SentTo = s.sentTo(name) })
		}
	}
}

func (s *State) askComparison(c AskComparison) error {
	l, err := s.Link(c.Site)
	if err == nil {
		err = l.CheckHas(c.Type)
	}
	if err != nil {
		return err
	}
	t := l.Types[c.Type]
	if s.BucketTypes[c.Type].Linearizable && !t.Direction.Receives {
		return replica.Errorf(replica.KindPrecondition,
			"only the receiving site (the mirror) compares the strict keys of bucket type %q: ask at site %q", c.Type, c.Site)
	}
	t.CompareAsked = max(t.CompareAsked+1, c.At)
	l.Types = maps.Clone(l.Types)
	l.Types[c.Type] = t
	s.Links[l.Site] = l
	return nil
}
