package state

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/ringd/ringd/replica"
)

// SetLink is the command that creates a link to another site, or replaces the link of the same
// name.
type SetLink struct {
	Link Link `json:"link"`
	// Share lists the link's bucket types. Each is prepared as by the command ShareType.
	Share []replica.BucketType `json:"share"`
	// ReadOnly names the bucket types that become read-only, as in SetReadOnly.
	ReadOnly []string `json:"read_only,omitempty"`
}

// Unlink removes the listed bucket types from the link to a site, or all types if the list is
// empty. The link is deleted with its last type.
type Unlink struct {
	Site  string   `json:"site"`
	Types []string `json:"types,omitempty"`
}

// NoteProgress is the command that records how far a bucket type's replication with another site
// has come (LinkedType.Progress). It does nothing if the type is no longer linked.
type NoteProgress struct {
	ClusterID string       `json:"cluster_id"`
	Type      string       `json:"type"`
	Progress  LinkProgress `json:"progress"`
}

// partitionsRatioMax limits the ratio between the partition counts of two linked sites. For each
// remote partition that overlaps its own, a vnode keeps a version vector and reads its change log
// once.
const partitionsRatioMax = 64

// Link returns the link to the named site, or an error of KindNotFound.
func (s *State) Link(site string) (Link, error) {
	l, ok := s.Links[site]
	if !ok {
		known := cmp.Or(strings.Join(slices.Sorted(maps.Keys(s.Links)), ", "), "none")
		return l, replica.Errorf(replica.KindNotFound, "there is no link with a site %.80q (linked sites: %s)",
			site, known)
	}
	return l, nil
}

// LinkWith returns the link to the cluster with the given id.
func (s *State) LinkWith(clusterID string) (Link, bool) {
	for _, l := range s.Links {
		if l.ClusterID == clusterID {
			return l, true
		}
	}
	return Link{}, false
}

// SitesOf returns the names of the sites with which bucketType is linked, sorted.
func (s *State) SitesOf(bucketType string) (sites []string) {
	for _, l := range s.Links {
		if _, ok := l.Types[bucketType]; ok {
			sites = append(sites, l.Site)
		}
	}
	slices.Sort(sites)
	return sites
}

// CheckHas returns an error of KindNotFound if the link does not include bucketType.
func (l Link) CheckHas(bucketType string) error {
	if _, ok := l.Types[bucketType]; !ok {
		return replica.Errorf(replica.KindNotFound, "the link with site %q has no bucket type %.80q, only %s",
			l.Site, bucketType, strings.Join(l.TypeNames(), ", "))
	}
	return nil
}

func (s *State) setLink(c SetLink) error {
	l := c.Link
	if err := cmp.Or(l.Validate(), s.checkOtherSite(l), s.checkReplaces(l)); err != nil {
		return err
	}
	for _, t := range c.Share {
		if err := s.shareType(t); err != nil {
			return err
		}
	}
	for _, name := range l.TypeNames() {
		if t := s.BucketTypes[name]; !t.IsShared() || !t.Feed.IsOn() {
			return replica.Invalid("bucket_types", "%.80q is not shared, or has no feed", name)
		}
	}
	if s.Links == nil {
		s.Links = make(map[string]Link)
	}
	// l replaces up to two links: the link with the same cluster, which may have renamed itself, and
	// the link with the same name, whose cluster may be lost.
	sameCluster, _ := s.LinkWith(l.ClusterID)
	for _, site := range []string{sameCluster.Site, l.Site} {
		s.recordSentTo(s.Links[site])
		delete(s.Links, site)
	}
	s.Links[l.Site] = l
	s.clearObsoleteReadOnly()
	return cmp.Or(s.checkOnlySource(l), s.setReadOnly(SetReadOnly{Types: c.ReadOnly, ReadOnly: true}))
}

// checkOnlySource returns an error if l and another link both receive the same strict type. The
// slower link would undo the other's writes.
func (s *State) checkOnlySource(l Link) error {
	for _, name := range l.TypeNames() {
		for _, site := range s.SitesOf(name) {
			bothReceive := l.Types[name].Direction.Receives && s.Links[site].Types[name].Direction.Receives
			if site != l.Site && s.BucketTypes[name].Linearizable && bothReceive {
				return replica.Errorf(replica.KindPrecondition,
					"a mirror has one source, and strict bucket type %q already comes from site %q: first unlink the type from that site", name, site)
			}
		}
	}
	return nil
}

// checkOtherSite returns an error if the other site's cluster id or partition count rules out a
// link.
func (s *State) checkOtherSite(l Link) error {
	switch own := s.Ring.Partitions(); {
	case !siteName.MatchString(l.ClusterID) || !(replica.Cell{Count: l.Partitions}).IsValid():
		return replica.Invalid("from", "the other site's cluster id or partition count is invalid")
	case l.ClusterID == s.ClusterID:
		return replica.Errorf(replica.KindPrecondition,
			"both ends have the cluster id %s, so they are one cluster, or copies of its data directories: link a cluster that was created separately", s.ClusterID)
	case max(own, l.Partitions) > partitionsRatioMax*min(own, l.Partitions):
		return replica.Errorf(replica.KindPrecondition,
			"the sites have %d and %d partitions: recreate one of the clusters, so that neither has more than %d times as many as the other",
			l.Partitions, own, partitionsRatioMax)
	}
	return nil
}

// checkReplaces returns an error if l conflicts with the links that the cluster has.
func (s *State) checkReplaces(l Link) error {
	same, isLinked := s.LinkWith(l.ClusterID)
	namesake, isTaken := s.Links[l.Site]
	switch {
	case isLinked && same.Dials() != l.Dials():
		return replica.Errorf(replica.KindPrecondition,
			"the sites have a link already (%q), which can carry both directions: change it at the site that dials the other, or unlink it first", same.Site)
	case isLinked && l.Dials() && same.Site != l.Site:
		return replica.Errorf(replica.KindPrecondition, "that cluster is linked already, as site %q: use this name",
			same.Site)
	case isTaken && namesake.Dials() != l.Dials():
		return replica.Errorf(replica.KindPrecondition,
			"another cluster is linked as site %q: unlink it first, or choose another name", l.Site)
	case !isLinked && !isTaken && len(s.Links) >= linksMax:
		return replica.Errorf(replica.KindPrecondition,
			"the cluster has %d links, which is the limit: link further sites to one of the sites that are already linked", linksMax)
	}
	return nil
}

func (s *State) unlink(c Unlink) error {
	l, err := s.Link(c.Site)
	if err != nil {
		return err
	}
	s.recordSentTo(l)
	left := maps.Clone(l.Types)
	for _, name := range c.Types {
		if err := l.CheckHas(name); err != nil {
			return err
		}
		delete(left, name)
	}
	l.Types = left
	if len(c.Types) == 0 || len(left) == 0 {
		delete(s.Links, l.Site)
	} else {
		s.Links[l.Site] = l
	}
	s.clearObsoleteReadOnly()
	return nil
}

func (s *State) noteProgress(notes []NoteProgress) error {
	for _, note := range notes {
		l, _ := s.LinkWith(note.ClusterID)
		if t, ok := l.Types[note.Type]; ok {
			t.Progress = note.Progress
			l.Types = maps.Clone(l.Types)
			l.Types[note.Type] = t
			s.Links[l.Site] = l
		}
	}
	return nil
}

// checkUnlinked returns an error if bucketType is linked to other sites. The second argument is the
// part of the message that says what the links prevent.
func (s *State) checkUnlinked(bucketType, consequence string) error {
	if sites := s.SitesOf(bucketType); len(sites) > 0 {
		return replica.Errorf(replica.KindPrecondition,
			"bucket type %q is linked with other sites, so %s: first unlink %s",
			bucketType, consequence, strings.Join(sites, ", "))
	}
	return nil
}
