package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ringd/ringd/cmd/ringctl/internal/restoring"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/feature/backup/vault"
)

var errMissing = errors.New("it is missing")

// isDamage reports whether err says that data of a backup is lost. A failing store, a wrong key or
// a newer format is no damage, because the data may well be intact.
func isDamage(err error) bool {
	return vault.IsCorruption(err) || errors.Is(err, errMissing) ||
		errors.Is(err, backupfile.ErrNoBase) || errors.Is(err, backupfile.ErrNoBackup)
}

// salvage is like choose, but returns the intact records of a damaged chain, and what it has lost.
func (c *catalog) salvage(ctx context.Context, w backupSelector) (backupfile.Chain, []backupfile.Loss, error) {
	entries, err := c.candidates(w)
	if err != nil {
		return nil, nil, err
	}
	remains, lost, err := openRemains(entries)
	if err != nil {
		return nil, nil, err
	}
	var chain backupfile.Chain
	for _, b := range remains {
		chain = chain.Append(b)
	}
	if len(chain) == 0 {
		err = fmt.Errorf("no backup of the chain can be opened: %w", lost[len(lost)-1].Cause)
		return nil, nil, c.withAlternative(ctx, w, entries, nil, err)
	}
	return chain.Salvage(ctx, backupfile.SalvageConfig{
		Sections:      restoring.SectionsOf(chain, w.choice),
		WithDeletions: w.choice.Overwrite,
		Lost:          lost,
		IsCorruption:  isDamage,
	})
}

// openRemains opens the backups of the chain that ends with the last entry, and lists those that
// can't be opened. If the base of such a backup is unknown, it goes on with the previous backup.
func openRemains(entries []catalogEntry) (chain backupfile.Chain, lost []backupfile.Loss, _ error) {
	baseID := "" // empty if unknown
	for number := entries[len(entries)-1].number; number > 0; {
		e, previous := findEntry(entries, number)
		b, err := e.openAs(baseID)
		switch {
		case err != nil && !isDamage(err):
			return nil, nil, err
		case err != nil:
			lost = slices.Insert(lost, 0, backupfile.Loss{Number: number, IsFull: e.kind == "full", Cause: err})
			baseID = ""
		case baseID == "" && len(chain) > 0 && !canPrecede(b, chain):
			return chain, lost, nil
		default:
			chain = slices.Insert(chain, 0, b)
			baseID = b.Base
		}
		number = e.base
		if e.kind == "" {
			number = previous
		}
	}
	return chain, lost, nil
}

// findEntry returns the entry of the given backup, and the number of the entry before it, or 0.
func findEntry(entries []catalogEntry, number int) (found catalogEntry, previous int) {
	found.fault = errMissing
	for _, e := range entries {
		if e.number < number {
			previous = e.number
		} else if e.number == number {
			found = e
		}
	}
	return found, previous
}

// openAs opens the backup, which must have the given id unless that is empty.
func (e catalogEntry) openAs(id string) (*backupfile.Backup, error) {
	if e.open == nil {
		return nil, e.fault
	}
	b, err := e.open()
	if err == nil && id != "" && b.ID != id {
		return nil, fmt.Errorf("%s belongs to another chain than the backups after it: leave it out", b.Name)
	}
	return b, err
}

// canPrecede reports whether b's records can be merged with those of the later backups.
func canPrecede(b *backupfile.Backup, later backupfile.Chain) bool {
	next := later.Last().Header
	return b.Cluster == next.Cluster && backupfile.Chain{b}.WhyNoBase(next) == ""
}
