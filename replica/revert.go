package replica

// Revert asks an owner to undo local writes of the given keys, at a site that should only receive
// the bucket type from another site, the source. Afterwards, each of these keys has the same object
// as at the source.
type Revert struct {
	Cell Cell
	// The fields Items and Known are copied from a single ExportAnswer of the source site.
	Items []Item
	Known CellVectors
	// Held and Listed protect newly replicated writes from being undone. They record what the
	// receiving site had before the source site read Items. A key with a later write is skipped,
	// because that write may have come from the source.
	//   - Held covers the writes that the owners had merged.
	//   - Listed is one owner's list of keys and versions. It also shows the writes replicated since
	//     the last progress checkpoint (AdoptGoal).
	Held   CellVectors
	Listed []Entry
	// DryRun reports the affected keys without changing them.
	DryRun bool
}

// RevertAnswer lists the keys that had writes which the source site lacks. The field Known covers
// the writes that the answering owner has merged.
type RevertAnswer struct {
	Keys  []Divergence
	Known CellVectors
}

// Divergence is a key that has writes at the receiving site which the source site lacks.
type Divergence struct {
	Key    Key
	Effect Effect
	// IsForeign is true if one of the writes was replicated from another site. Revert leaves such a key
	// unchanged, because either the source site has lost the write or a third site made it.
	IsForeign bool
}

// Effect says how a write that exists only at the receiving site makes its key differ from the
// source site: it adds, changes or deletes the key.
type Effect uint8

// The values of Effect.
const (
	EffectAdds Effect = iota
	EffectChanges
	EffectDeletes
)

func (Revert) message()       {}
func (RevertAnswer) message() {}
