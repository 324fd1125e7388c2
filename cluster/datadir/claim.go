package datadir

import "github.com/ringd/ringd/ring"

// FounderClaim is a member's request for the right to create the cluster, with the settings that it
// would use. The field Number distinguishes successive claims of one member. A claim with a zero ID
// instead records that a cluster already exists, and has a member at the address GRPC.
type FounderClaim struct {
	ID         ring.MemberID `json:"id"`
	Number     uint64        `json:"number"`
	GRPC       string        `json:"grpc"`
	Partitions int           `json:"partitions"`
	Replicas   int           `json:"replicas"`
	// Expect is the claiming member's --bootstrap-expect, and Name is that member's name. Name is set
	// only if Expect is not 0.
	Expect int    `json:"expect,omitempty"`
	Name   string `json:"name,omitempty"`
	// Accounts is true if the claimant would create the cluster with user accounts enabled.
	Accounts bool `json:"accounts,omitempty"`
	// HashSeed is the claimant's --hash-seed: the seed of the hash that assigns keys to partitions.
	HashSeed uint64 `json:"hash_seed,omitempty"`
}

// IsNone reports whether c records neither a claim nor a cluster.
func (c FounderClaim) IsNone() bool { return c == FounderClaim{} }

// AnswerClaim reports whether this member lets another member create the cluster. The arguments are:
//   - c: the other member's latest request to create it;
//   - claims: true if a yes is recorded and binds this member, false if the other one only polls;
//   - candidate: true if this member could create the cluster too. The lower id then wins.
func (d *Dir) AnswerClaim(c FounderClaim, claims, candidate bool) (yields bool, err error) {
	err = d.change(func(i *memberIdentity) { yields = i.answerClaim(c, claims, candidate) })
	return yields, err
}

func (i *memberIdentity) answerClaim(c FounderClaim, claims, candidate bool) bool {
	withdrawn := i.Founder.ID == c.ID && i.Founder.Number <= c.Number
	// The same name with a new id means that the member that was allowed to create the cluster has
	// lost its data directory. Forget the permission given to its old id.
	lost := c.Name != "" && i.Founder.Name == c.Name && i.Founder.ID != c.ID
	if withdrawn || lost {
		i.Founder = FounderClaim{}
	}
	yields := i.ClusterID == "" && i.Founder.IsNone() && (!candidate || c.ID.Compare(i.ID) < 0)
	if yields && claims {
		i.Founder = c
	}
	return yields
}

// Claim records that this member claims the right to create the cluster, so that it agrees to no
// other claim. It returns false if the member has agreed to another claim before, or knows of a
// cluster.
func (d *Dir) Claim(grpc string) (ok bool, err error) {
	err = d.change(func(i *memberIdentity) {
		if ok = i.Founder.IsNone(); ok {
			i.Claims++
			i.Founder = FounderClaim{ID: i.ID, Number: i.Claims, GRPC: grpc}
		}
	})
	return ok, err
}

// Withdraw retracts this member's claim to the right to create the cluster.
func (d *Dir) Withdraw() error {
	return d.change(func(i *memberIdentity) {
		if i.Founder.ID == i.ID {
			i.Founder = FounderClaim{}
		}
	})
}

// SawCluster records that the member at addr belongs to a cluster. From then on, this member does
// not create a cluster.
func (d *Dir) SawCluster(addr string) error {
	return d.change(func(i *memberIdentity) {
		if i.ClusterID == "" && (i.Founder.IsNone() || i.Founder.ID == i.ID) {
			i.Founder = FounderClaim{GRPC: addr}
		}
	})
}

// LostFounder stops waiting for the founder if the founder has lost its data directory. The founder
// is the member that was to create the cluster, or was seen in one. After such a loss, its address
// answers with a new id and without a cluster. The argument maps the address of each member without
// a cluster to that member's id.
//
// If the founder's claim includes its name (--bootstrap-expect), the wait continues: the founder
// may only have moved, and another member may be using its old address.
func (d *Dir) LostFounder(empty map[string]ring.MemberID) error {
	return d.change(func(i *memberIdentity) {
		if id, ok := empty[i.Founder.GRPC]; ok && id != i.Founder.ID && i.Founder.Name == "" {
			i.Founder = FounderClaim{}
		}
	})
}

// Founder returns the claim to which this member has agreed. It may be its own, or zero.
func (d *Dir) Founder() FounderClaim { return d.identity().Founder }

// Claims returns how often this member has claimed the right to create the cluster.
func (d *Dir) Claims() uint64 { return d.identity().Claims }
