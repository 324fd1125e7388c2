package client

import (
	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/ring"
)

// If the keys of a transaction have the same three owners, one of these commits it in one phase. Any
// other member would forward it there, so the client sends it to that coordinator itself.

// jointRoute names the coordinator of the partitions that have some set of owners.
type jointRoute struct {
	owners      ring.JointOwners
	coordinator *endpoint // nil if the partition has too few owners
}

// jointRoutes returns the route of each partition of r. members has the endpoints of its members by id.
func jointRoutes(r *ringdv1.RingResponse, members map[string]*endpoint) []jointRoute {
	routes := make([]jointRoute, len(r.GetRows()))
	for i, row := range r.GetRows() {
		var ids []ring.MemberID
		for _, m := range row.GetOwners()[:min(len(row.GetOwners()), len(ring.JointOwners{}))] {
			if id, err := ring.ParseMemberID(r.GetMembers()[m].GetId()); err == nil {
				ids = append(ids, id)
			}
		}
		if owners, ok := ring.JointOwnersOf(ids); ok {
			routes[i] = jointRoute{owners, members[owners.Coordinator().String()]}
		}
	}
	return routes
}

// coordinatorOf returns the member that commits a transaction on the given keys in one phase, or nil.
func (v *ringView) coordinatorOf(keys []objectKey) *endpoint {
	if len(keys) == 0 || len(v.jointRoutes) == 0 {
		return nil
	}
	route := v.jointRoutes[v.partitionOf(keys[0])]
	for _, k := range keys[1:] {
		if v.jointRoutes[v.partitionOf(k)] != route {
			return nil
		}
	}
	return route.coordinator
}
