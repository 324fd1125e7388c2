package entity

import (
	"cmp"
	"encoding/binary"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/cespare/xxhash/v2"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// Placement says which members run which services, according to one cluster state. It is safe for concurrent use.
type Placement struct {
	Agreed *state.State
	// services maps a service name and a member that runs the service to the bucket type that the
	// member uses for it.
	services map[string]map[ring.MemberID]string
	orders   sync.Map // orderKey -> []ring.MemberID; caches Placement.order
}

type orderKey struct {
	service, bucketType string
	partition           ring.PartitionID
}

// NewPlacement returns the placement for a cluster state. The given definitions count as running at
// the local member, self, even if the cluster state has not recorded them yet.
func NewPlacement(clusterState *state.State, self ring.MemberID, own []*Definition) *Placement {
	pl := &Placement{Agreed: clusterState, services: make(map[string]map[ring.MemberID]string)}
	add := func(service, bucketType string, id ring.MemberID) {
		if pl.services[service] == nil {
			pl.services[service] = make(map[ring.MemberID]string)
		}
		pl.services[service][id] = bucketType
	}
	for id, m := range clusterState.Members {
		for _, name := range m.Capabilities.Names() {
			if service, bucketType, ok := state.Capability(name).Service(); ok && id != self && !m.Gone {
				add(service, bucketType, id)
			}
		}
	}
	for _, d := range own {
		add(d.Name, d.BucketType, self)
	}
	return pl
}

// IsEmpty reports whether no member runs any service.
func (pl *Placement) IsEmpty() bool { return len(pl.services) == 0 }

// Has reports whether any member runs the given service.
func (pl *Placement) Has(service string) bool { return pl.services[service] != nil }

// Members returns the partition of a call, and the members that run its service. The call goes to
// the first of them that is up. The function up reports whether a member can be reached. Errors are
// *replica.Error.
func (pl *Placement) Members(
	call replica.Call, up func(ring.MemberID) bool,
) (ring.PartitionID, []ring.MemberID, error) {
	bucketType, err := pl.bucketType(call.Service, up)
	if err != nil {
		return 0, nil, err
	}
	p := ring.PartitionID(call.Partition)
	if call.Target != replica.TargetPartition {
		p = pl.Agreed.ObjectPartition(replica.Key{Type: bucketType, Bucket: call.Service, Key: call.Key})
	}
	key := orderKey{call.Service, bucketType, p}
	order, ok := pl.orders.Load(key)
	if !ok {
		order, _ = pl.orders.LoadOrStore(key, pl.order(key))
	}
	return p, order.([]ring.MemberID), nil
}

// Try offers a call to each member in order, until one accepts it. It skips members that return
// KindNotOwner. It also skips members that lack the method, because during a deployment others may
// run another version of the program.
func (pl *Placement) Try(
	members []ring.MemberID, offer func(ring.MemberID) (replica.CallAnswer, error),
) (none replica.CallAnswer, _ error) {
	var lacking error     // the first "no such method" error
	var refusals []string // why the other members refused the call
	for _, id := range members {
		answer, err := offer(id)
		switch e, _ := errors.AsType[*replica.Error](err); {
		case e != nil && e.Kind == replica.KindNotOwner:
			refusals = append(refusals, pl.Agreed.NameOf(id)+": "+e.Message)
		case e != nil && e.Kind == replica.KindInvalid && replica.ReasonOf(e) == replica.ReasonNoMethod:
			lacking = cmp.Or(lacking, err)
		default:
			return answer, err
		}
	}
	switch {
	case lacking == nil:
		return none, replica.Errorf(replica.KindUnavailable, "no member accepted the service call (%s)",
			strings.Join(refusals, "; "))
	case len(refusals) > 0:
		return none, replica.Errorf(replica.KindUnavailable, "%v; but a member that can't be asked may have it (%s)",
			lacking, strings.Join(refusals, "; "))
	}
	return none, lacking
}

// bucketType returns the bucket type in which the live members store the given service's states. It
// returns an error if they disagree, because each would then keep a separate state for the same
// entity.
func (pl *Placement) bucketType(service string, up func(ring.MemberID) bool) (string, error) {
	if !pl.Has(service) {
		return "", replica.Invalid("service", "no member runs a service %.64q; the cluster has: %s",
			service, namesOf(pl.services))
	}
	var first ring.MemberID
	members := pl.services[service]
	for id, bucketType := range members {
		switch {
		case !up(id):
		case first.IsZero():
			first = id
		case bucketType != members[first]:
			return "", permanentErrorf("members %s and %s keep the states of service %q in different bucket types: stop the members whose Options.BucketType is wrong",
				pl.Agreed.NameOf(first), pl.Agreed.NameOf(id), service)
		}
	}
	if first.IsZero() {
		var names []string
		for id := range members {
			names = append(names, pl.Agreed.NameOf(id))
		}
		slices.Sort(names)
		return "", replica.Errorf(replica.KindUnavailable, "no member that runs service %q can be reached: %s",
			service, strings.Join(names, ", "))
	}
	return members[first], nil
}

// order returns the members that run a service: first the owners of the partition in the order of
// their replica slots, then the others. The others are ordered by a hash of the member and the
// partition, so that they share the partitions evenly.
func (pl *Placement) order(k orderKey) []ring.MemberID {
	members := slices.Collect(maps.Keys(pl.services[k.service]))
	members = slices.DeleteFunc(members, func(id ring.MemberID) bool {
		return pl.services[k.service][id] != k.bucketType
	})
	rank := func(id ring.MemberID) (slot int, hash uint64) {
		slot, isOwner := pl.Agreed.Ring.SlotOf(k.partition, id)
		if !isOwner {
			slot = ring.ReplicasMax
		}
		return slot, xxhash.Sum64(binary.BigEndian.AppendUint32(id[:], uint32(k.partition)))
	}
	slices.SortFunc(members, func(a, b ring.MemberID) int {
		slotA, hashA := rank(a)
		slotB, hashB := rank(b)
		return cmp.Or(cmp.Compare(slotA, slotB), cmp.Compare(hashA, hashB), a.Compare(b))
	})
	return members
}
