package sim

import (
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode"
)

// harmIndexes sometimes puts the member-wide indexes back to what they were before the process
// that has just ended. No object is lost, so this may happen to any number of members.
func (m *member) harmIndexes() {
	if !m.w.hasRanges() || m.w.healed || m.w.chance(60) {
		return
	}
	b := new(storage.Batch)
	if m.w.chance(50) {
		m.loseIndexBlock(b)
	} else {
		m.comeFromOlderRelease(b)
	}
	m.apply(b)
}

func (m *member) loseIndexBlock(b *storage.Batch) {
	lost := m.pickPart(storage.MemberIndexRange())
	revertRange(b, lost, m.older)
	vnode.LoseIndexes(b, []storage.Range{lost})
	m.w.reach("index: block lost")
	m.w.log("%s has lost the range %q", m.name, lost)
}

// comeFromOlderRelease makes the store look as if the last process had run release 0.5. That writes no
// member-wide index, and replaces each vnode's list of indexes.
func (m *member) comeFromOlderRelease(b *storage.Batch) {
	revertRange(b, storage.MemberIndexRange(), m.older)
	for p := range uint32(m.w.config.Partitions) {
		b.Delete(storage.AppendPartitionMetaKey(nil, p, "indexes"))
		b.DeleteRange(storage.TermsRange(p))
	}
	m.w.reach("index: outdated by an older release")
	m.w.log("%s has run an older release", m.name)
}
