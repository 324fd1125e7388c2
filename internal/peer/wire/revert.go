package wire

import (
	"fmt"

	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/replica"
)

func sizeOfRevert(m replica.Revert) int {
	return cellBytes(m.Cell) + itemsBytes(m.Items) + cellVectorsBytes(m.Known) +
		cellVectorsBytes(m.Held) + versionsBytes(m.Listed)
}

func packRevert(m replica.Revert) (*peerpb.Revert, error) {
	out := &peerpb.Revert{
		Cell:   packCell(m.Cell),
		Known:  packCellVectors(m.Known),
		Held:   packCellVectors(m.Held),
		DryRun: m.DryRun,
	}
	out.Keys, out.Objects = packItems(m.Items)
	out.ListedKeys, out.ListedVersions = packVersions(m.Listed)
	return out, nil
}

func unpackRevert(m *peerpb.Revert) (replica.Revert, error) {
	items, badItems := unpackItems(m.Keys, m.Objects)
	known, badKnown := unpackCellVectors(m.Known)
	held, badHeld := unpackCellVectors(m.Held)
	listed, badListed := unpackVersions(m.ListedKeys, m.ListedVersions)
	return replica.Revert{
		Cell: unpackCell(m.Cell), Items: items, Known: known, Held: held, Listed: listed, DryRun: m.DryRun,
	}, firstError(badItems, badKnown, badHeld, badListed)
}

// effectsOf lets a RevertAnswer reuse packVersions, the encoder for (key, version) pairs. It returns
// one pair for each of m.Keys, with the key's Effect in place of a version.
func effectsOf(m replica.RevertAnswer) (entries []replica.Entry) {
	for _, d := range m.Keys {
		entries = append(entries, replica.Entry{Key: d.Key, Version: uint64(d.Effect)})
	}
	return entries
}

func sizeOfRevertAnswer(m replica.RevertAnswer) int {
	return versionsBytes(effectsOf(m)) + len(m.Keys) + cellVectorsBytes(m.Known)
}

func packRevertAnswer(m replica.RevertAnswer) (*peerpb.RevertAnswer, error) {
	out := &peerpb.RevertAnswer{Known: packCellVectors(m.Known)}
	out.Keys, out.Effects = packVersions(effectsOf(m))
	for _, d := range m.Keys {
		out.Foreign = append(out.Foreign, d.IsForeign)
	}
	return out, nil
}

func unpackRevertAnswer(m *peerpb.RevertAnswer) (replica.RevertAnswer, error) {
	entries, badEntries := unpackVersions(m.Keys, m.Effects)
	known, badKnown := unpackCellVectors(m.Known)
	out := replica.RevertAnswer{Known: known}
	for i, e := range entries {
		if len(m.Foreign) != len(entries) || e.Version > uint64(replica.EffectDeletes) {
			return out, fmt.Errorf("%w: invalid RevertAnswer message: a key has an unknown effect, or the lists differ in length", ErrMalformed)
		}
		out.Keys = append(out.Keys, replica.Divergence{
			Key:       e.Key,
			Effect:    replica.Effect(e.Version),
			IsForeign: m.Foreign[i],
		})
	}
	return out, firstError(badEntries, badKnown)
}
