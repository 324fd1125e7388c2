package state

import (
	"fmt"
	"hash/fnv"
	"maps"
	"slices"

	"github.com/ringd/ringd/ring"
)

// History is what a cluster records about a bucket type that it shares with other sites, so that no
// site mistakes lost data for deleted data. internal/feature/site/DESIGN.md has the rules.
type History struct {
	// LostIn is the epoch in which this site last lost, or may have lost, writes to the bucket type. It
	// is zero if that never happened.
	LostIn ring.Epoch `json:"lost_in,omitzero"`
	// Origins maps cluster ids to random numbers that reveal a restored cluster. A cluster generates
	// its number when it first shares a bucket type, so a copy restored from before then generates
	// another. The map covers this site and each site whose writes may have reached it, except clusters
	// that began sharing under an older release.
	Origins map[string]uint64 `json:"origins,omitempty"`
	// SentTo lists the ids of clusters to which the bucket type has been replicated, as of the last
	// change to a link. Two ids are enough, because [State.HasSentBeyond] only looks for one that
	// differs from a given id.
	SentTo []string `json:"sent_to,omitempty"`
}

// NoteLoss is the command that records a possible data loss for bucket types shared with other
// sites; see History.LostIn.
type NoteLoss struct {
	Types []string `json:"types"`
}

// NoteOrigins is the command that merges another site's History.Origins into this cluster's.
type NoteOrigins struct {
	Type    string            `json:"type"`
	Origins map[string]uint64 `json:"origins"`
}

// originsMax bounds History.Origins. Further sites are not recorded.
const originsMax = 2 * linksMax

// SharedTypes returns the names of the bucket types that are or were linked to another site, sorted.
func (s *State) SharedTypes() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.BucketTypes)), func(name string) bool {
		return !s.BucketTypes[name].IsShared()
	})
}

// LossOfAll returns the command that records a data loss for all bucket types shared with other
// sites. It must be applied before a vnode accepts that its data is lost. It is empty if nothing
// needs to be recorded.
func (s *State) LossOfAll() Command {
	if types := s.SharedTypes(); len(types) > 0 && s.keepsHistories() {
		return Command{NoteLoss: &NoteLoss{Types: types}}
	}
	return Command{}
}

func (s *State) noteLoss(types []string) error {
	if err := s.raiseEpoch(); err != nil {
		return err
	}
	for _, name := range types {
		if !s.BucketTypes[name].IsShared() {
			continue
		}
		s.editHistory(name, func(h *History) { h.LostIn = s.Ring.Epoch() })
		for _, site := range s.SitesOf(name) {
			l := s.Links[site]
			t := l.Types[name]
			t.Progress.Incoming = FlowProgress{} // writes already received from that site may be lost
			l.Types = maps.Clone(l.Types)
			l.Types[name] = t
			s.Links[site] = l
		}
	}
	return nil
}

// noteLossIfAble records a possible data loss like noteLoss, if s.keepsHistories. It is for commands
// that release 0.3 has applied too.
func (s *State) noteLossIfAble(types []string) error {
	if len(types) == 0 || !s.keepsHistories() {
		return nil
	}
	return s.noteLoss(types)
}

// beginHistory records this cluster's origin number (see History.Origins) for a bucket type that is
// about to be shared with another site.
func (s *State) beginHistory(bucketType string) {
	origin, isSharing := s.ownOrigin()
	if !isSharing {
		// Each start of a member has a random nonce, so a restored copy of the cluster computes a different number.
		digest := fnv.New64a()
		for _, id := range slices.SortedFunc(maps.Keys(s.Members), ring.MemberID.Compare) {
			fmt.Fprintln(digest, s.Members[id].Nonce)
		}
		origin = digest.Sum64() | 1
	}
	if origin != 0 && s.keepsHistories() {
		s.editHistory(bucketType, func(h *History) { h.Origins = map[string]uint64{s.ClusterID: origin} })
	}
}

// ownOrigin returns this cluster's origin number (see History.Origins). The number is the same for
// all bucket types that the cluster shares with other sites.
func (s *State) ownOrigin() (origin uint64, isSharing bool) {
	if types := s.SharedTypes(); len(types) > 0 {
		return s.Histories[types[0]].Origins[s.ClusterID], true
	}
	return 0, false
}

// CheckOrigins compares another site's History.Origins for bucketType with the local ones. It
// returns the id of a cluster on which they disagree, or "". If they disagree, the sites must not
// exchange objects of the type, because that cluster may have given the same ids (dots) to
// different writes.
func (s *State) CheckOrigins(bucketType string, theirs map[string]uint64) (clusterID string) {
	for _, id := range slices.Sorted(maps.Keys(theirs)) {
		ours, isKnown := s.Histories[bucketType].Origins[id]
		if id == s.ClusterID {
			ours, _ = s.ownOrigin()
			isKnown = true
		}
		if isKnown && ours != theirs[id] {
			return id
		}
	}
	return ""
}

// NewOrigins returns the command that adds the unknown entries of another site's History.Origins to
// the local ones. The command is empty if there are none.
func (s *State) NewOrigins(bucketType string, theirs map[string]uint64) Command {
	known, news := s.Histories[bucketType].Origins, make(map[string]uint64)
	for _, id := range slices.Sorted(maps.Keys(theirs)) {
		_, isKnown := known[id]
		if !isKnown && id != s.ClusterID && siteName.MatchString(id) && len(known)+len(news) < originsMax {
			news[id] = theirs[id]
		}
	}
	if len(news) == 0 || !s.BucketTypes[bucketType].IsShared() || !s.keepsHistories() {
		return Command{}
	}
	return Command{NoteOrigins: &NoteOrigins{Type: bucketType, Origins: news}}
}

func (s *State) noteOrigins(c NoteOrigins) error {
	if news := s.NewOrigins(c.Type, c.Origins).NoteOrigins; news != nil {
		s.editHistory(c.Type, func(h *History) {
			maps.Copy(news.Origins, h.Origins)
			h.Origins = news.Origins
		})
	}
	return nil
}

func (s *State) editHistory(bucketType string, edit func(*History)) {
	h := s.Histories[bucketType]
	edit(&h)
	if s.Histories == nil {
		s.Histories = make(map[string]History)
	}
	s.Histories[bucketType] = h
}
