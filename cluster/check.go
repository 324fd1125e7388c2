package cluster

import (
	"cmp"
	"errors"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/event"
)

// This file has the startup checks that need no other member.

var errNoCluster = errors.New("the data directory belongs to no cluster yet: use --bootstrap to begin one, --join ADDRESS to join one, or --bootstrap-expect N with --join to form one with others")

// Check is a dry run of Start: it returns the errors that can be found from the member's settings
// and data directory alone. It logs the settings that Start would ignore, and changes nothing.
func (n *Node) Check() error {
	if err := n.config.Dir.CheckNotMarked(); err != nil {
		return err
	}
	switch {
	case n.stateLost != nil: // Start regains the state.
		event.FileDamaged.Report(n.log, "error", n.stateLost)
		return nil
	case n.config.Dir.ClusterID() != "":
		if err := n.checkFits(); err != nil {
			return err
		}
		n.warnOfFlags()
		n.logKeySource()
		return nil
	case len(n.config.Join) > 0: // accounts can't be checked until the member has found its cluster
		return nil
	case n.mayCreateCluster():
		return (&state.State{Accounts: n.config.Accounts}).CheckFitsAccounts(n.member())
	}
	return errNoCluster
}

// checkFits returns an error if the member must not run in the cluster to which its directory belongs.
func (n *Node) checkFits() error {
	s := n.State()
	return cmp.Or(n.checkRole(), s.CheckFitsAccounts(n.member()), s.CheckFitsRelease(n.member()))
}
