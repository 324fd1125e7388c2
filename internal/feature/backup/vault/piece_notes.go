package vault

import (
	"fmt"
	"maps"
	"slices"
)

// noteCostlyPieces tells the operator which partitions a task of an incremental backup had to read
// or store whole, and why. Partitions with the same reason share a note.
func (d *pieceDispatcher) noteCostlyPieces(o taskOutcome) {
	if d.before == nil {
		return
	}
	byNote := make(map[string][]uint32)
	for _, partition := range slices.Sorted(maps.Keys(o.result.Pieces)) {
		if note := d.pieces[partition].explainCost(d.before[partition]); note != "" {
			byNote[note] = append(byNote[note], partition)
		}
	}
	for _, note := range slices.Sorted(maps.Keys(byNote)) {
		d.run.Note(fmt.Sprintf("partitions %v %s", byNote[note], note))
	}
}

// explainCost says why p has cost more than its changes, or returns "" if it has not. The argument is
// the partition's previous piece.
func (p partitionPiece) explainCost(before partitionPiece) string {
	const (
		stored   = "are stored whole, because "
		compared = "were read whole to find their changes, because "
	)
	switch {
	case p.BaseError != "":
		return stored + "the earlier backups could not be read for a comparison: " + p.BaseError
	case p.IsFull:
		return stored + "member " + p.Owner + " can't list their changes, and its release can't compare them with earlier backups"
	case !p.IsCompared:
		return ""
	case p.WhyCompared != "":
		return compared + "at member " + p.Owner + ", " + p.WhyCompared
	case p.Owner == noOwner:
		return compared + "no owner could back them up"
	case p.Owner != before.Owner:
		return compared + "member " + p.Owner + " has not written their last backup"
	default:
		return compared + "member " + p.Owner + " had no key log during their last backup"
	}
}
