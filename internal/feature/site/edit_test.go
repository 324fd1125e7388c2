package site

import (
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
)

// An offer in both directions lets the homes decide, so it may turn a strict type around.
func TestStrictTypeTurnsOnlyOnRequest(t *testing.T) {
	addresses := []string{"east:7600"}
	clusterState := &state.State{
		BucketTypes: map[string]replica.BucketType{"t": {Name: "t", Linearizable: true}},
		Links:       map[string]state.Link{"east": {Addresses: addresses, Types: map[string]state.LinkedType{"t": {Direction: inward}}}},
	}
	for request, want := range map[*ringdv1.LinkSiteRequest]state.Direction{
		{Site: "east"}: bothWays,
		{Site: "east", Addresses: addresses, BucketTypes: []string{"t"}}: bothWays,
		{Site: "east", BucketTypes: []string{"other"}}:                   inward,
		{Site: "east", Addresses: addresses}:                             inward,
		{Site: "east", CopyRate: new(uint64)}:                            inward,
		{Site: "east", Login: new(ringdv1.SiteLogin)}:                    inward,
	} {
		if link, err := editedLink(clusterState, request); err != nil || link.Types["t"].Direction != want {
			t.Errorf("after %v, the types are %+v, %v; want %+v", request, link.Types, err, want)
		}
	}
}
