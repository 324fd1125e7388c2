package cluster

import "context"

// announceCommits runs until the node stops. After this member has committed a command as the
// leader, it adds an empty entry to the log. Followers learn of a commit only with the next entry,
// or when an idle leader resends its commit index. The empty entry makes them
// apply the command immediately, even if that interval is long.
//
// It also adds an empty entry for the callers of confirmLead. All callers that are waiting at that
// moment share one entry.
func (cs *consensus) announceCommits() {
	for {
		var waiting []chan<- error
		select {
		case <-cs.ctx.Done():
			return
		case <-cs.unannounced:
		case first := <-cs.unconfirmed:
			waiting = append(waiting, first)
		}
		for len(cs.unconfirmed) > 0 && len(waiting) < confirmsMax {
			waiting = append(waiting, <-cs.unconfirmed)
		}
		err := cs.raft.Load().Barrier(callTimeout)
		if err != nil {
			cs.log.Debug("an empty entry was not added to the log", "error", err)
		}
		for _, outcome := range waiting {
			outcome <- err
		}
	}
}

// notifyCommit wakes announceCommits. It does not block.
func (cs *consensus) notifyCommit() {
	select {
	case cs.unannounced <- struct{}{}:
	default:
	}
}

// confirmsMax is how many callers of confirmLead share one entry of the log.
const confirmsMax = 64

// confirmLead returns nil if this member is the leader and its state includes every change made
// before the call. A member that believes it is the leader may have been replaced, or may not have
// applied its predecessor's commands yet. Committing and applying a new entry rules out both.
func (cs *consensus) confirmLead(ctx context.Context) error {
	if leader, ok := cs.leader(); !ok || leader != cs.id {
		return errNoLeader
	}
	ctx, cancel := context.WithTimeout(ctx, commitWithin)
	defer cancel()
	outcome := make(chan error, 1)
	select {
	case cs.unconfirmed <- outcome:
	case <-ctx.Done():
	}
	select {
	case err := <-outcome:
		if err == nil {
			return nil
		}
	case <-ctx.Done():
	}
	return errNoLeader
}
