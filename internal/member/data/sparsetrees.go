package data

import (
	"fmt"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/handoff/upkeep"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/vnode"
)

// A sparse hash tree has no entries for some keys. Earlier releases expect an entry for every key, and would lose data on a
// store with sparse trees. So the member marks its data directory before the vnodes may leave out an entry. Earlier releases
// refuse a marked directory.

func (d *Store) knowsSparseTrees() bool {
	return state.CapabilitiesOf(uint32(d.config.WireMax)).Has(state.CapabilitySparseTrees)
}

// forVnodes returns what the vnodes need to know of an agreed state. It allows sparse trees only after it has marked the
// data directory.
func (d *Store) forVnodes(agreed *state.State) vnode.Installed {
	e := upkeep.ForVnodes(agreed, d.config.Dir.ID())
	// Check the capabilities of this process too. The agreed state may still list those that the member had before its restart.
	e.SparseTrees = e.SparseTrees && d.knowsSparseTrees()
	if e.SparseTrees {
		if err := d.config.Dir.SetSparseTrees(true); err != nil {
			d.config.Logger.Debug("the hash trees stay dense until the agreed state changes again", "error", err)
			e.SparseTrees = false
		}
	}
	return e
}

// prepareGoingBack prepares the store for a downgrade. If --wire-max selects a release without sparse hash trees, it adds the
// missing tree entry of every key. Call it before the vnodes start.
func (d *Store) prepareGoingBack(c vnode.Config) error {
	if !d.config.Dir.HasSparseTrees() || d.knowsSparseTrees() {
		return nil
	}
	report := func(n vnode.Notice) {
		// Pass on only failed reads, because the vnodes will not detect those a second time. Corrupt records and incomplete data can
		// wait: the vnodes detect them again once they run, and no repair could begin earlier.
		if n.Kind == vnode.NoticeReadFailed {
			d.config.Notice(n)
		}
	}
	if err := vnode.MakeTreesDense(clock.Now(), c, d.engine, report); err != nil {
		return fmt.Errorf("preparing the store for --wire-max %d: %w", d.config.WireMax, err)
	}
	return d.config.Dir.SetSparseTrees(false)
}
