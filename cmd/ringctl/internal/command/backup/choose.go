package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/cmd/ringctl/internal/restoring"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/feature/backup/vault"
)

// backupSelector says which backup to restore. The zero value asks for the newest.
type backupSelector struct {
	// cluster is a prefix of the cluster id.
	cluster string
	number  int
	// before is the time by which the backup has to have ended.
	before time.Time
	// choice selects the records to restore.
	choice restoring.Selection
}

// verify reads the records that the restore needs.
func (s backupSelector) verify(chain backupfile.Chain) error {
	return restoring.Verify(chain, s.choice)
}

// candidates returns the backups of one cluster, up to the one that w selects.
func (c *catalog) candidates(w backupSelector) ([]catalogEntry, error) {
	if len(c.entries) == 0 {
		return nil, exit.New(exit.NotFound, "", "%s has no backup yet", c.vault)
	}
	if e := c.entries[0]; e.number == 0 && e.fault != nil {
		return nil, e.fault // the user named this unreadable file, and it may be the newest backup
	}
	entries, err := c.ofCluster(w.cluster)
	if err != nil {
		return nil, err
	}
	return w.upTo(entries)
}

// choose returns the backup selected by w, with the earlier backups that it builds on. It first passes
// them to verify. If they are damaged, choose fails: it never falls back on another backup.
func (c *catalog) choose(
	ctx context.Context, w backupSelector, verify func(backupfile.Chain) error,
) (backupfile.Chain, error) {
	entries, err := c.candidates(w)
	if err != nil {
		return nil, err
	}
	chosen := entries[len(entries)-1]
	if chosen.fault != nil {
		verify = w.verify // the listing shows damage, so find out now whether the restore needs that data
	}
	chain, err := chosen.read(verify)
	if err == nil {
		return chain, nil
	}
	return nil, c.withAlternative(ctx, w, entries, chain, err)
}

// withAlternative adds to err, with which the last of the entries has failed, the newest one that is intact.
func (c *catalog) withAlternative(
	ctx context.Context, w backupSelector, entries []catalogEntry, failed backupfile.Chain, err error,
) error {
	other, ok := c.newestIntact(ctx, w, entries[:len(entries)-1], failed, err)
	if !ok {
		return err
	}
	return fmt.Errorf("%w; backup %d of %s is intact, and --number %[2]d restores it",
		err, other.number, formatSpan(other.started, other.ended))
}

// ofCluster returns the backups of the cluster whose id begins with prefix. If prefix is empty, it
// picks the only cluster, and fails if there are several. Among encrypted backups, it ignores clusters
// that have backed up no records, as a new cluster does before it is restored.
func (c *catalog) ofCluster(prefix string) ([]catalogEntry, error) {
	all := slices.DeleteFunc(byCluster(c.entries), func(g []catalogEntry) bool { return g[0].cluster == "" })
	if prefix == "" && c.vault == nil && len(all) <= 1 {
		return c.entries, nil
	}
	fitting := slices.DeleteFunc(slices.Clone(all), func(g []catalogEntry) bool {
		if prefix == "" && c.vault != nil {
			return !slices.ContainsFunc(g, func(e catalogEntry) bool {
				return e.totals.Records > 0 || e.started.IsZero()
			})
		}
		return !strings.HasPrefix(g[0].cluster, strings.ToLower(prefix))
	})
	switch {
	case len(fitting) == 1: // also keep corrupt backups whose cluster is unknown: they may belong to this one
		return slices.DeleteFunc(slices.Clone(c.entries), func(e catalogEntry) bool {
			return e.cluster != "" && e.cluster != fitting[0][0].cluster
		}), nil
	case c.wrongKey() != nil:
		return nil, c.wrongKey()
	case len(fitting) > 1:
		return nil, exit.Usagef(`several clusters have backups here, so choose one with --from-cluster ID ("ringctl status" shows the id of the running cluster, which differs from the id of a lost cluster): %s`,
			describeClusters(fitting))
	case prefix == "":
		return nil, exit.New(exit.NotFound, "",
			"no backup in %s has any records, so check the location, or restore an empty backup with --from-cluster ID: %s",
			c.vault, describeClusters(all))
	}
	return nil, exit.New(exit.NotFound, "", "--from-cluster %s: only these clusters have backups here: %s",
		printing.Short(prefix), describeClusters(all))
}

// wrongKey returns an error if the key file can't decrypt any of the backups.
func (c *catalog) wrongKey() error {
	if len(c.entries) == 0 ||
		slices.ContainsFunc(c.entries, func(e catalogEntry) bool { return !errors.Is(e.fault, vault.ErrWrongKey) }) {
		return nil
	}
	return errors.Unwrap(c.entries[len(c.entries)-1].fault)
}

func describeClusters(groups [][]catalogEntry) string {
	var texts []string
	for _, g := range groups {
		last := g[len(g)-1]
		about := fmt.Sprintf("of %s has %d records", formatStart(last.started), last.totals.Records)
		if last.started.IsZero() {
			about = "is damaged or has another key"
		}
		texts = append(texts, fmt.Sprintf("%s (its last backup %s)", printing.Name(last.cluster), about))
	}
	return strings.Join(texts, ", ")
}

// upTo truncates entries after the backup that s selects.
func (s backupSelector) upTo(entries []catalogEntry) ([]catalogEntry, error) {
	if !s.before.IsZero() {
		return s.upToTime(entries)
	}
	for i, e := range slices.Backward(entries) {
		if s.number == 0 || e.number == s.number {
			return entries[:i+1], nil
		}
	}
	return nil, fmt.Errorf(`there is no backup %d: "ringctl backup list" shows those that exist`, s.number)
}

// upToTime truncates entries after the newest backup that ended no later than s.before. A faulty
// backup with unreadable timestamps is selected if it could have ended by then.
func (s backupSelector) upToTime(entries []catalogEntry) ([]catalogEntry, error) {
	at, tooLate := -1, false
	for i, e := range entries {
		// If a backup's start time is unreadable, keep tooLate from the previous backup, which must have
		// started earlier.
		if !e.started.IsZero() {
			tooLate = e.started.After(s.before)
		}
		if !tooLate && !e.ended.After(s.before) {
			at = i
		}
	}
	if at < 0 {
		return nil, exit.New(exit.NotFound, "", "no backup had ended by %s: the earliest backup dates from %s",
			formatStart(s.before), formatSpan(entries[0].started, entries[0].ended))
	}
	if e := entries[at]; e.open != nil && e.ended.IsZero() {
		return nil, fmt.Errorf("%s began at %s, but is cut off, or from an earlier release that recorded no end time, so it may have writes from after %s: choose a backup with --number",
			e.file, formatStart(e.started), formatStart(s.before))
	}
	return entries[:at+1], nil
}

// read opens backup e and the earlier backups that it builds on, and verifies them unless they are
// streamed. If verification fails, read returns both the chain of backups and the error.
func (e catalogEntry) read(verify func(backupfile.Chain) error) (backupfile.Chain, error) {
	if e.chain == nil {
		return nil, e.fault
	}
	chain, err := e.chain()
	if err != nil || chain.IsStreamed() {
		return chain, err
	}
	return chain, verify(chain)
}

// newestIntact finds an alternative to suggest after the selected backup has failed with err. It
// returns the newest restorable entry that ended no later than w.before. It gives up if the object
// store itself is failing.
func (c *catalog) newestIntact(
	ctx context.Context, w backupSelector, entries []catalogEntry, failed backupfile.Chain, err error,
) (catalogEntry, bool) {
	for _, e := range slices.Backward(entries) {
		_, wasListed := errors.AsType[vault.Fault](err)
		hasStoreFailed := c.vault != nil && !wasListed && !vault.IsFault(err)
		if hasStoreFailed || ctx.Err() != nil || c.sources.Stream {
			break
		}
		damage, ok := errors.AsType[*backupfile.ReadError](err)
		needsDamaged := ok && e.number >= damage.Backup.Number &&
			slices.ContainsFunc(failed, func(b *backupfile.Backup) bool { return b.Number == e.number })
		isLate := !w.before.IsZero() && (e.ended.IsZero() || e.ended.After(w.before))
		if e.fault != nil || needsDamaged || isLate {
			continue
		}
		if failed, err = e.read(w.verify); err == nil {
			return e, true
		}
	}
	return catalogEntry{}, false
}
