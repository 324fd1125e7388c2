package data

import (
	"fmt"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/handoff/upkeep"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/vnode"
)

// A sparse Merkle tree has no entries for some keys. Earlier releases expect an entry for every
// key, and would lose data on a store with sparse trees. So the member marks its data directory
// before the vnodes may leave out an entry. Earlier releases refuse a marked directory.

func (d *Store) knowsSparseTrees() bool {
	return state.CapabilitiesOf(uint32(d.config.WireMax)).Has(state.CapabilitySparseTrees)
}

// forVnodes returns what the vnodes need to know of a cluster state. Before it lets them omit keys
// from their Merkle trees, it marks the data directory. The mark keeps earlier releases, which need
// every key in the trees, from opening the store.
func (d *Store) forVnodes(clusterState *state.State) vnode.Installed {
	e := upkeep.ForVnodes(clusterState, d.config.Dir.ID())
	// The cluster state may still list the capabilities that this member had before it restarted, so
	// also check that this process supports sparse Merkle trees.
	e.SparseTrees = e.SparseTrees && d.knowsSparseTrees()
	if e.SparseTrees {
		if err := d.config.Dir.SetSparseTrees(true); err != nil {
			d.config.Logger.Debug("the Merkle trees stay dense until the cluster state changes again", "error", err)
			e.SparseTrees = false
		}
	}
	return e
}

// prepareDowngrade prepares the store for a downgrade. If --wire-max selects a release that needs a
// Merkle tree entry for every key, it writes the missing entries. Call it before the vnodes start.
func (d *Store) prepareDowngrade(c vnode.Config) error {
	if !d.config.Dir.HasSparseTrees() || d.knowsSparseTrees() {
		return nil
	}
	report := func(n vnode.Notice) {
		// Report only failed disk reads, because the vnodes will not detect those again. Corrupt
		// records and incomplete data need no report yet: the vnodes detect them again once they
		// run, and no repair could begin before that.
		if n.Kind == vnode.NoticeReadFailed {
			d.config.Notice(n)
		}
	}
	if err := vnode.MakeTreesDense(clock.Now(), c, d.engine, report); err != nil {
		return fmt.Errorf("preparing the store for --wire-max %d: %w", d.config.WireMax, err)
	}
	return d.config.Dir.SetSparseTrees(false)
}
