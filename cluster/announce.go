package cluster

import "github.com/hashicorp/raft"

// announceCommits runs until the node ends. After this member has committed a command as the leader, it adds an empty
// entry to the log. Followers learn that an entry is committed only with the next entry, or after raftCommit. So with
// the empty entry they apply the command at once, and raftCommit can be long.
func (n *Node) announceCommits() {
	for {
		select {
		case <-n.ctx.Done():
			return
		case <-n.unannounced:
		}
		log := n.raft.Load()
		if err := log.ask(func() raft.Future { return log.raft.Barrier(askWithin) }); err != nil {
			n.log.Debug("followers learn of the last change a little later", "error", err)
		}
	}
}

// noteCommit wakes announceCommits. It does not block.
func (n *Node) noteCommit() {
	select {
	case n.unannounced <- struct{}{}:
	default:
	}
}
