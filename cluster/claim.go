package cluster

import (
	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/replica"
)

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
func (f *bootstrapper) yields(q callRequest) (bool, error) {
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
	return f.config.Dir.AnswerClaim(c, q.Claims, f.mayCreateCluster())
}

// checkClaim returns an error if the member that sent c would create the cluster with flags that
// contradict this member's. Otherwise the cluster's settings would depend on which member wins.
func (f *bootstrapper) checkClaim(c datadir.FounderClaim) error {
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
func (f *bootstrapper) ownClaim() datadir.FounderClaim {
	c := datadir.FounderClaim{
		Number:     f.config.Dir.Claims(),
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
