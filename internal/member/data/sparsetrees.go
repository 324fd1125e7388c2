package data

import (
	"fmt"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/handoff/upkeep"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/vnode"
)

// Earlier releases rely on every key having an entry in its hash tree, and would lose data on a store with sparse trees. So
// the data directory is marked before the vnodes may leave out an entry, and these releases refuse a marked directory.

func (d *Store) knowsSparseTrees() bool {
	return state.CapabilitiesOf(uint32(d.config.WireMax)).Has(state.CapabilitySparseTrees)
}

// forVnodes returns what the vnodes need to know of an agreed state. If it allows sparse trees, the directory has its mark.
func (d *Store) forVnodes(agreed *state.State) vnode.Installed {
	e := upkeep.ForVnodes(agreed, d.config.Dir.ID())
	// The agreed state may still describe the member as it ran before this start.
	e.SparseTrees = e.SparseTrees && d.knowsSparseTrees()
	if e.SparseTrees {
		if err := d.config.Dir.SetSparseTrees(true); err != nil {
			d.config.Logger.Debug("the hash trees stay dense until the agreed state changes again", "error", err)
			e.SparseTrees = false
		}
	}
	return e
}

// prepareGoingBack makes the store fit for an earlier release, if the member runs as one (--wire-max). Call it before the
// vnodes start.
func (d *Store) prepareGoingBack(c vnode.Config) error {
	if !d.config.Dir.HasSparseTrees() || d.knowsSparseTrees() {
		return nil
	}
	report := func(n vnode.Notice) {
		// Nothing repairs yet. The running vnodes find corrupt records and incomplete data again, but not a loss.
		if n.Kind == vnode.NoticeReadFailed {
			d.config.Notice(n)
		}
	}
	if err := vnode.MakeTreesDense(clock.Now(), c, d.engine, report); err != nil {
		return fmt.Errorf("preparing the store for --wire-max %d: %w", d.config.WireMax, err)
	}
	return d.config.Dir.SetSparseTrees(false)
}
