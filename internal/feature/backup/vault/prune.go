package vault

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/ringd/ringd/internal/feature/backup/objects"
)

const (
	// chainsMin is how many of the newest chains (full backups with their increments) are kept, however old they are.
	chainsMin = 2
	// abandonedAfter is how long an unfinished backup may go without a write before it counts as
	// abandoned.
	abandonedAfter = 24 * time.Hour
)

// Prune removes the backups that are not needed to restore any time within the retention period,
// keep. It also removes the leftovers of failed backups. newest is the manifest that Make has just
// returned, and selects the cluster. If keep is 0, Prune removes nothing. It returns the number of
// backups removed. It stops at the first deletion that the store refuses; every backup that is
// still listed is then complete.
func (v *Vault) Prune(ctx context.Context, newest *Manifest, keep time.Duration) (removed int, _ error) {
	if keep == 0 {
		return 0, nil
	}
	// A backup stores its parts (data objects), then its draft manifest, then its final manifest, and
	// then deletes the draft. Listing in the same order ensures that no reference to a part is missed.
	parts, err := v.store.List(ctx, path.Join(newest.Cluster, partsFolder))
	if err != nil {
		return 0, err
	}
	drafts, err := v.list(ctx, newest.Cluster, draftsFolder)
	if err != nil {
		return 0, err
	}
	s, err := v.clusterBackups(ctx, newest.Cluster)
	if err != nil {
		return 0, err
	}
	own := find(s.listed, newest.Name)
	if own == nil {
		return 0, fmt.Errorf("not removing old backups: %s does not list the new backup that was just written", v)
	}
	unfinished := slices.DeleteFunc(slices.Clone(drafts), func(d *manifestEntry) bool {
		return find(s.listed, runOf(d.Name)) != nil
	})
	if err := s.read(ctx, draftsFolder, unfinished...); err != nil {
		return 0, err
	}
	whole, _, err := s.List(ctx)
	if err != nil {
		return 0, err
	}
	// A manifest that can't be read may be that of a good backup, which may need any earlier object.
	var unread error
	keptUpTo := 0
	for _, l := range s.listed {
		if errors.Is(l.fault, errNewerFormat) {
			return 0, l.fault
		} else if errors.Is(l.fault, objects.ErrUnreadable) {
			keptUpTo = numberOf(l.Name)
			unread = fmt.Errorf("backup %d has an unreadable manifest, so this backup and all earlier ones are kept until the manifest is readable or deleted: %w",
				keptUpTo, l.fault)
		}
	}
	old := slices.DeleteFunc(expired(s.listed, whole, newest, keep), func(l *manifestEntry) bool {
		return numberOf(l.Name) <= keptUpTo
	})
	for _, l := range old {
		if err := v.store.Delete(ctx, path.Join(s.Cluster, backupsFolder, l.Name)); err != nil {
			return removed, err
		}
		removed++
	}
	for _, name := range leftovers(s.listed, old, drafts, parts, own.Stored) {
		if numberOf(path.Base(name)) <= keptUpTo {
			continue
		}
		if err := v.store.Delete(ctx, path.Join(s.Cluster, name)); err != nil {
			return removed, err
		}
	}
	return removed, unread
}

// expired returns the backups to remove, newest first, so that no backup outlives its base. The
// parameter all lists the cluster's backups, oldest first, and the parameter whole lists the
// restorable ones. Age is measured from a backup's Ended to newest.Started. That gives the lowest
// age consistent with the local and the store's clocks.
//
// A backup whose manifest can't be trusted is never removed, because the cause may be a missing
// encryption key that turns up later. A chain (a full backup and its increments) that was found to
// be corrupt may stay, but does not count as a replacement for another chain.
func expired(all []*manifestEntry, whole []*Manifest, newest *Manifest, keep time.Duration) (old []*manifestEntry) {
	isOld := func(m *Manifest) bool { return newest.Started.Sub(m.Ended) > keep }
	roots := make(map[string]string) // the first backup of each backup's chain
	needed := make(map[string]bool)  // keyed by the chain's first backup
	damaged := make(map[string]bool) // keyed by the chain's first backup
	for _, l := range all {
		roots[l.Name] = l.Name
		if l.fault != nil {
			needed[l.Name] = true
			continue
		}
		if root, ok := roots[l.manifest.Base]; ok {
			roots[l.Name] = root
		}
		damaged[roots[l.manifest.Damaged]] = true
		if !isOld(l.manifest) {
			needed[roots[l.Name]] = true
		}
	}
	lastChains, hasOld := make(map[string]bool), false
	for _, m := range slices.Backward(whole) {
		root := roots[m.Name]
		isNewestOld := !hasOld && isOld(m) // needed to restore the start of the retention period
		if len(lastChains) < chainsMin || isNewestOld {
			needed[root] = true
		}
		if !damaged[root] {
			lastChains[root] = true
			hasOld = hasOld || isOld(m)
		}
	}
	for _, l := range slices.Backward(all) {
		if !needed[roots[l.Name]] {
			old = append(old, l)
		}
	}
	return old
}

// leftovers returns the draft manifests and data objects that are unused once the old backups are
// removed, as paths relative to the cluster's folder. The oldest come first, because a bucket may
// refuse to delete recent objects. The given time must come from the store's clock.
func leftovers(all, old, drafts []*manifestEntry, parts []objects.Entry, now time.Time) (names []string) {
	needed := make(map[string]bool) // names of objects to keep, and of backups whose objects are all kept
	need := func(l *manifestEntry) {
		needed[runOf(l.Name)] = true
		if l.manifest != nil {
			for _, p := range l.manifest.Parts {
				needed[p.Name] = true
			}
		}
	}
	ended := make(map[string]bool) // names of completed backups
	for _, l := range all {
		ended[l.Name] = true
		if !slices.Contains(old, l) {
			need(l)
		}
	}
	for _, d := range drafts {
		if !ended[runOf(d.Name)] && now.Sub(d.Stored) <= abandonedAfter {
			need(d)
		}
	}
	for _, d := range drafts {
		if !needed[runOf(d.Name)] {
			names = append(names, path.Join(draftsFolder, d.Name))
		}
	}
	for _, p := range parts {
		run := runOf(p.Name)
		if run != "" && !needed[run] && !needed[p.Name] && (ended[run] || now.Sub(p.Stored) > abandonedAfter) {
			names = append(names, path.Join(partsFolder, p.Name))
		}
	}
	slices.SortStableFunc(names, func(a, b string) int {
		return cmp.Compare(numberOf(path.Base(a)), numberOf(path.Base(b)))
	})
	return names
}
