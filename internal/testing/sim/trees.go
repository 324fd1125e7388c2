package sim

import (
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/vnode"
)

// keepsDenseTrees reports whether the member's vnodes have the Merkle trees of release 0.2. Some runs
// keep them to the end. In others, each member converts them at its second start, so that dense trees
// are also compared with sparse ones.
func (m *member) keepsDenseTrees() bool {
	switch m.w.config.Seed / 2 % 6 {
	case 4:
		return true
	case 5:
		return m.dir.Count < 2
	}
	return false
}

// mayHaveDenseTrees reports whether keepsDenseTrees is ever true in this run.
func (w *world) mayHaveDenseTrees() bool { return w.config.Seed/2%6 >= 4 }

// treeLeaves returns the number of leaves in the run's Merkle trees. Some runs have very few. As in
// a large store, keys then share their leaves, vnodes make checkpoints, and key logs overflow.
func (w *world) treeLeaves() uint32 {
	if w.config.Seed%7 < 3 {
		return 4
	}
	return leaves
}

// observeSearch records how an anti-entropy session looks for the keys that differ.
func (m *member) observeSearch(sent replica.Message) {
	switch sent := sent.(type) {
	case replica.Entries:
		if len(sent.Keys) > 0 {
			m.reach("trees: keys from a log")
		}
	case replica.ScanVersions:
		m.reach("trees: page in key order")
		if sent.WithObjects {
			m.reach("trees: page with its objects")
		}
	case replica.Transfer:
		if sent.More && sent.Move != 0 {
			m.reach("message of a move gathered")
		} else if sent.More {
			m.reach("message of a rebuild gathered")
		}
	}
}

// indexedFor returns how long the member's leaves stay indexed. That is often less than an anti-entropy session takes.
func (m *member) indexedFor() time.Duration {
	return [...]time.Duration{300 * time.Millisecond, 2 * time.Second, time.Minute}[(m.w.config.Seed+m.dir.Count)%3]
}

// treeCheckEvery is the sampling rate of Merkle tree checks. One run in treeCheckEvery checks every
// change, and the others check one change in treeCheckEvery. Sampling is worthwhile because the
// check decodes a whole partition, and a wrong sum stays wrong.
const treeCheckEvery = 13

// checkSparseTrees compares an executor's Merkle trees with the disk after a step. The step's
// batch, if it has one, is applied.
func (m *member) checkSparseTrees(x *executor, fx vnode.Effects) {
	changed, isAll := changedPartitions(fx.Batch)
	if m.w.config.Seed%treeCheckEvery != 0 && fx.ID%treeCheckEvery != 0 {
		changed = nil
	}
	for _, n := range fx.Notices {
		if n.Kind == vnode.NoticeScanned {
			changed = append(changed, uint32(n.Partition))
		}
	}
	if isAll {
		changed = nil
	} else if len(changed) == 0 {
		return
	}
	if err := x.machine.CheckTrees(m.disk, changed...); err != nil {
		m.w.check.violate("%s: %v", m.name, err)
	}
}
