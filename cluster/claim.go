package cluster

import (
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// founderClaim is a member's request for the right to create the cluster, with the settings that it
// would use. The field Number distinguishes successive claims of one member. A claim with a zero ID
// instead records that a cluster already exists, and has a member at the address GRPC.
type founderClaim struct {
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

func (c founderClaim) isNone() bool { return c == founderClaim{} }

// answerClaim reports whether this member lets another member, the caller of callClaim, create the
// cluster. The arguments are:
//   - c: the caller's latest request to create it;
//   - claims: true if a yes is recorded and binds this member, false if the caller only polls;
//   - candidate: true if this member could create the cluster too. The lower id then wins.
func (i *memberIdentity) answerClaim(c founderClaim, claims, candidate bool) bool {
	withdrawn := i.Founder.ID == c.ID && i.Founder.Number <= c.Number
	// The same name with a new id means that the member that was allowed to create the cluster has
	// lost its data directory. Forget the permission given to its old id.
	lost := c.Name != "" && i.Founder.Name == c.Name && i.Founder.ID != c.ID
	if withdrawn || lost {
		i.Founder = founderClaim{}
	}
	yields := i.ClusterID == "" && i.Founder.isNone() && (!candidate || c.ID.Compare(i.ID) < 0)
	if yields && claims {
		i.Founder = c
	}
	return yields
}

// claim records that this member claims the right to create the cluster, so that it agrees to no
// other claim. It returns false if the member has agreed to another claim before, or knows of a
// cluster.
func (d *Dir) claim(grpc string) (ok bool, err error) {
	err = d.change(func(i *memberIdentity) {
		if ok = i.Founder.isNone(); ok {
			i.Claims++
			i.Founder = founderClaim{ID: i.ID, Number: i.Claims, GRPC: grpc}
		}
	})
	return ok, err
}

// withdraw retracts this member's claim to the right to create the cluster.
func (d *Dir) withdraw() error {
	return d.change(func(i *memberIdentity) {
		if i.Founder.ID == i.ID {
			i.Founder = founderClaim{}
		}
	})
}

// sawCluster records that the member at addr belongs to a cluster. From then on, this member does
// not create a cluster.
func (d *Dir) sawCluster(addr string) error {
	return d.change(func(i *memberIdentity) {
		if i.ClusterID == "" && (i.Founder.isNone() || i.Founder.ID == i.ID) {
			i.Founder = founderClaim{GRPC: addr}
		}
	})
}

// lostFounder stops waiting for the founder if the founder has lost its data directory. The founder
// is the member that was to create the cluster, or was seen in one. After such a loss, its address
// answers with a new id and without a cluster. The argument maps the address of each member without
// a cluster to that member's id.
//
// If the founder's claim includes its name (--bootstrap-expect), the wait continues: the founder
// may only have moved, and another member may be using its old address.
func (d *Dir) lostFounder(empty map[string]ring.MemberID) error {
	return d.change(func(i *memberIdentity) {
		if id, ok := empty[i.Founder.GRPC]; ok && id != i.Founder.ID && i.Founder.Name == "" {
			i.Founder = founderClaim{}
		}
	})
}

// answerCandidate handles q, another member's request for permission to create the cluster.
func (f *bootstrapper) answerCandidate(q callRequest) (callResponse, error) {
	yields, err := f.yields(q)
	if err != nil {
		return callResponse{}, err
	}
	a := callResponse{From: f.id, Yields: yields}
	if q.Founder.Expect > 0 {
		f.addDiscovered(q.Founder.GRPC)
		a.Name = f.config.Name
		a.Role = f.config.Role
		a.Leads = f.discovered.confirmed()
	}
	return a, nil
}

// yields reports whether this member lets the caller of q create the cluster.
func (f *bootstrapper) yields(q callRequest) (yields bool, err error) {
	switch {
	case q.Founder == nil:
		return false, replica.Invalid("founder", "is missing")
	case q.From == f.id: // An address of --join leads to this member itself.
		return false, nil
	case f.mayCreateCluster() && len(f.config.Join) == 0: // This member is creating a cluster right now.
		return false, nil
	}
	c := *q.Founder
	c.ID = q.From
	if err := f.checkClaim(c); err != nil {
		return false, err
	}
	err = f.config.Dir.change(func(i *memberIdentity) { yields = i.answerClaim(c, q.Claims, f.mayCreateCluster()) })
	return yields, err
}

// checkClaim returns an error if the member that sent c would create the cluster with flags that
// contradict this member's. Otherwise the cluster's settings would depend on which member wins.
func (f *bootstrapper) checkClaim(c founderClaim) error {
	own := f.config
	switch {
	case c.Name == own.Name:
		return replica.Errorf(replica.KindPrecondition,
			"the members at %s and %s are both named %q: start one of them with another --name",
			c.GRPC, own.GRPC, own.Name)
	case !f.mayCreateCluster():
		return nil
	case c.Partitions != own.Partitions || c.Replicas != own.Replicas:
		return replica.Errorf(replica.KindPrecondition,
			"the members that are to begin a cluster disagree on its shape: %d partitions with %d replicas at %s, %d with %d at %s; start them with the same --partitions and --replicas",
			c.Partitions, c.Replicas, c.GRPC, own.Partitions, own.Replicas, own.GRPC)
	case c.HashSeed != own.HashSeed:
		return replica.Errorf(replica.KindPrecondition,
			"the members at %s and %s differ in --hash-seed: give the same to all members that are to begin a cluster",
			c.GRPC, own.GRPC)
	case c.Accounts != (own.Accounts != nil):
		return replica.Errorf(replica.KindPrecondition,
			"only one of the members at %s and %s has --admin-password-file: give it to all members that are to begin a cluster", c.GRPC, own.GRPC)
	case c.Expect != own.Expect:
		return replica.Errorf(replica.KindPrecondition,
			"the members that are to begin a cluster disagree on its size: %d members at %s, %d at %s; start them with the same --bootstrap-expect",
			c.Expect, c.GRPC, own.Expect, own.GRPC)
	}
	return nil
}

// ownClaim returns this member's latest claim to the right to create the cluster, in the form that
// is sent to other members.
func (f *bootstrapper) ownClaim() founderClaim {
	c := founderClaim{
		Number:     f.config.Dir.identity().Claims,
		GRPC:       f.config.GRPC,
		Partitions: f.config.Partitions,
		Replicas:   f.config.Replicas,
	}
	c.Accounts = f.config.Accounts != nil
	c.HashSeed = f.config.HashSeed
	if f.config.Expect > 0 {
		c.Expect = f.config.Expect
		c.Name = f.config.Name
	}
	return c
}
