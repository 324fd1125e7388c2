package vnode

import "github.com/ringd/ringd/replica"

// Clients write a shared strict type only at its home, and copiers only elsewhere. These checks keep the two apart while the
// members learn, one by one, that the home has moved.

// checkWriter returns an error if a write of a strict key is not for this site.
func (x *Executor) checkWriter(w *replica.Write) error {
	switch isMirror := x.view.Types[w.Key.Type].HomeElsewhere; {
	case w.Confirm || isMirror == (w.Mirrored != nil):
		return nil
	case w.Step != nil && w.Step.Kind >= replica.StepDecide:
		return nil // a transaction that began before the home moved must not keep its locks
	case isMirror:
		return x.view.BucketTypes[w.Key.Type].CheckNoMirror()
	}
	return replica.Errorf(replica.KindAborted, "bucket type %q is no mirror any more", w.Key.Type)
}

// checkKnowsHome returns an error if the sender of the current message does not know that the type's home has moved. So once a
// majority has answered a member that knows, no leader that doesn't can have a state chosen.
func (x *Executor) checkKnowsHome(bucketType string) error {
	if x.view.Types[bucketType].IsShared && x.current.Envelope.Epoch.Compare(x.view.BucketTypes[bucketType].Sharing.HomeMovedIn) < 0 {
		return replica.Errorf(replica.KindUnavailable, "the home of bucket type %q has just moved", bucketType)
	}
	return nil
}
