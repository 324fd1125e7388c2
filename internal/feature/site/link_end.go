package site

import (
	"strings"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
)

// protocolVersion is the format of a connection's records. A new field that the other end may ignore
// needs no new version.
const protocolVersion = 1

// linkEnd is this site's end of one linked bucket type, as of one cluster state.
type linkEnd struct {
	clusterState *state.State
	link         state.Link
	bucketType   replica.BucketType
	direction    state.Direction
}

func endOf(clusterState *state.State, link state.Link, bucketType string) linkEnd {
	return linkEnd{clusterState, link, clusterState.BucketTypes[bucketType], link.Types[bucketType].Direction}
}

// in returns the linkEnd for the same site and bucket type as e, rebuilt from a later cluster
// state.
func (e linkEnd) in(clusterState *state.State) linkEnd {
	return endOf(clusterState, clusterState.Links[e.link.Site], e.bucketType.Name)
}

func (e linkEnd) cellCount() int { return max(e.clusterState.Ring.Partitions(), e.link.Partitions) }

func (e linkEnd) subject() linkedTypeID {
	return linkedTypeIDOf(e.clusterState, e.link, e.bucketType.Name)
}

// connectionParams holds the settings on which a connection relies. The connection is reopened when they
// change.
type connectionParams struct {
	linkedTypeID
	site, addresses string
	login           state.LinkLogin
	copyRate        uint64
	direction       state.Direction
	sharing         replica.Sharing
	feed            replica.Feed
	keepsTerms      bool
	relayedOrigins  int
	comparing       comparisonParams
}

func (e linkEnd) params() connectionParams {
	l, t := e.link, e.bucketType
	// Leave out Handover. A request over this very connection can change it, and the connection must
	// stay open to send the answer.
	t.Sharing.Handover = replica.Handover{}
	return connectionParams{
		e.subject(), l.Site, strings.Join(l.Addresses, ","), l.Login, l.CopyRate, e.direction,
		t.Sharing, t.Feed, e.keepsTerms(), e.relayedOrigins(), e.comparisonParams(),
	}
}

// keepsTerms reports whether the bucket type needs a home (the only site that accepts its strict
// writes and exactly-once increments), and this cluster supports terms: numbers that order the
// promotions of sites to home.
func (e linkEnd) keepsTerms() bool {
	return e.bucketType.NeedsHome() && e.clusterState.Has(state.CapabilityTerms)
}

// callersDirection returns the direction of replication as seen from the site that opens the
// connections.
func (e linkEnd) callersDirection() state.Direction {
	if e.link.Dials() {
		return e.direction
	}
	return e.direction.Reversed()
}

func (e linkEnd) hello() *ringdv1.LineHello {
	return &ringdv1.LineHello{
		From:       identityOf(e.clusterState),
		Type:       offerOf(e.clusterState, e.bucketType.Name, e.callersDirection()),
		Version:    protocolVersion,
		KeepsTerms: e.keepsTerms(),
	}
}

// checkHello returns an error unless h comes from the linked cluster, and agrees with this site on
// the protocol, the bucket type and the direction.
func (e linkEnd) checkHello(h *ringdv1.LineHello) error {
	ours := e.bucketType
	theirs, err := definitionOf(h.GetType())
	switch {
	case err != nil:
		return err
	case h.GetVersion() < protocolVersion:
		return refusal("the sites have no protocol version in common: upgrade the older one")
	case h.GetFrom().GetClusterId() != e.link.ClusterID || int(h.GetFrom().GetPartitions()) != e.link.Partitions:
		return errOtherCluster
	case theirs.Name != ours.Name || theirs.Sharing.ID != ours.Sharing.ID || theirs.Sharing.Seed != ours.Sharing.Seed:
		return refusal("the sites have unrelated bucket types of the name %q: unlink it", ours.Name)
	case directionFrom(h.GetType().GetDirection()) != e.callersDirection():
		return refusal("the sites disagree on the direction of bucket type %q: link them again", ours.Name)
	}
	return checkOrigins(e.clusterState, h.GetType())
}

var errOtherCluster = refusal("the cluster at this address is not the one that was linked: if the site was recreated, link it again")
