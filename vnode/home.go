package vnode

import "github.com/ringd/ringd/replica"

// If a strict (linearizable) bucket type is shared between sites, clients may write it at only one
// site, its home. The other sites are mirrors, which only replication writes. The home can move to
// another site, and members learn of that one by one. The checks in this file enforce the rule
// meanwhile.

// checkWriter enforces that only one site, the home, accepts client writes to a strict
// (linearizable) key. It returns an error if w is a client's write at another site, or a replicated
// write at the home.
func (x *Executor) checkWriter(w *replica.Write) error {
	switch isMirror := x.view.Types[w.Key.Type].HomeElsewhere; {
	case w.Confirm || isMirror == (w.Mirrored != nil):
		return nil
	case w.Step != nil && w.Step.Kind >= replica.StepDecide:
		return nil // let a transaction that began while this site was writable finish and release its locks
	case isMirror:
		return x.view.BucketTypes[w.Key.Type].CheckNoMirror()
	}
	return replica.Errorf(replica.KindAborted,
		"write from another site refused: this site is now the home of bucket type %q, no longer a mirror", w.Key.Type)
}

// checkKnowsHome returns an error if the sender of the current message is unaware that the bucket
// type's home (the site that accepts its writes) has changed. This fences off outdated Paxos
// leaders: they can't commit once a majority of the owners knows of the change.
func (x *Executor) checkKnowsHome(bucketType string) error {
	if x.view.Types[bucketType].IsShared &&
		x.current.Envelope.Epoch.Compare(x.view.BucketTypes[bucketType].Sharing.HomeMovedIn) < 0 {
		return replica.Errorf(replica.KindUnavailable,
			"the request is out of date: the home site of bucket type %q has just moved", bucketType)
	}
	return nil
}
