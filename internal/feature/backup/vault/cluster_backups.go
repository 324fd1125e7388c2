package vault

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"path"
	"slices"
	"uuid"

	"golang.org/x/sync/errgroup"

	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/feature/backup/objects"
)

// readersMax is how many manifests are read concurrently.
const readersMax = 8

// ClusterBackups is a point-in-time listing of one cluster's backups. It is not safe for concurrent
// use.
type ClusterBackups struct {
	Cluster string

	vault *Vault
	// listed holds the manifests found in the store, oldest backup first.
	listed []*manifestEntry
	// usesCopies is true in a listing for a salvage. See copies.go.
	usesCopies bool
}

// manifestEntry is a complete or partial manifest found by listing the store.
type manifestEntry struct {
	objects.Entry
	// manifest and fault are the result of reading the object, and both nil until then. If the fault is
	// ErrWrongKey, the manifest is set too, but is unauthenticated.
	manifest *Manifest
	fault    error
}

// Fault is a backup that can't be restored.
type Fault struct {
	Number int
	Cause  error
	// Manifest is the backup's manifest, or nil if the manifest itself can't be read or authenticated.
	Manifest *Manifest
}

func (f Fault) Error() string {
	return fmt.Sprintf("backup %d can't be restored: %v", f.Number, f.Cause)
}
func (f Fault) Unwrap() error { return f.Cause }

// AllClusters returns the backups of each cluster that has any, sorted by cluster id.
func (v *Vault) AllClusters(ctx context.Context) ([]*ClusterBackups, error) {
	return v.allClusters(ctx, v.clusterBackups)
}

func (v *Vault) allClusters(
	ctx context.Context, backupsOf func(ctx context.Context, cluster string) (*ClusterBackups, error),
) (all []*ClusterBackups, _ error) {
	entries, err := v.store.List(ctx, "")
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		if e.IsFolder && isClusterID(e.Name) {
			s, err := backupsOf(ctx, e.Name)
			if err != nil {
				return nil, err
			}
			if len(s.listed) > 0 {
				all = append(all, s)
			}
		}
	}
	hasMarks := slices.ContainsFunc(entries, func(e objects.Entry) bool { return e.Name == marksFolder })
	if len(all) == 0 && !hasMarks {
		return nil, fmt.Errorf("%s is not a backup location: it has no backups and is not initialized for them; check the exact spelling of the name", v)
	}
	return all, nil
}

func (v *Vault) clusterBackups(ctx context.Context, cluster string) (s *ClusterBackups, err error) {
	s = &ClusterBackups{Cluster: cluster, vault: v}
	s.listed, err = v.list(ctx, cluster, backupsFolder)
	return s, err
}

// list returns the manifests in the given folder of a cluster, oldest first, without reading them.
func (v *Vault) list(ctx context.Context, cluster, folder string) (all []*manifestEntry, _ error) {
	names := runName
	if folder == draftsFolder {
		names = draftName
	}
	entries, err := v.store.List(ctx, path.Join(cluster, folder))
	for _, e := range entries {
		if !e.IsFolder && names.FindString(e.Name) == e.Name {
			all = append(all, &manifestEntry{Entry: e})
		}
	}
	sortByNumber(all)
	return all, err
}

func sortByNumber(all []*manifestEntry) {
	slices.SortStableFunc(all, func(a, b *manifestEntry) int { return cmp.Compare(numberOf(a.Name), numberOf(b.Name)) })
}

// read loads the given manifests, skipping those already loaded. It returns an error only if the
// store fails; a bad manifest is recorded in its entry.
func (s *ClusterBackups) read(ctx context.Context, folder string, all ...*manifestEntry) error {
	readers, ctx := errgroup.WithContext(ctx)
	readers.SetLimit(readersMax)
	for _, l := range all {
		if l.manifest == nil && l.fault == nil {
			readers.Go(func() error {
				m, err := s.vault.readManifest(ctx, s.Cluster, folder, l.Entry)
				if err != nil && !IsFault(err) {
					return err
				}
				l.manifest, l.fault = m, err
				return nil
			})
		}
	}
	return readers.Wait()
}

func find(all []*manifestEntry, name string) *manifestEntry {
	if i := slices.IndexFunc(all, func(l *manifestEntry) bool { return l.Name == name }); i >= 0 {
		return all[i]
	}
	return nil
}

// lineage returns the manifests needed to restore the named backup, starting with the full backup.
func (s *ClusterBackups) lineage(ctx context.Context, name string) (manifests []*Manifest, _ error) {
	for name != "" {
		l := find(s.listed, name)
		if l == nil {
			return nil, fmt.Errorf("reading the manifest of backup %d: %w", numberOf(name), objects.ErrNotFound)
		}
		if err := s.read(ctx, backupsFolder, l); err != nil || l.fault != nil {
			return nil, cmp.Or(err, l.fault)
		}
		manifests = append(manifests, l.manifest)
		name = l.manifest.Base
	}
	slices.Reverse(manifests)
	return manifests, nil
}

// List returns the restorable backups, oldest first, and the faults of the others. It reads only
// manifests and object listings. So it detects a missing key, base or object, but not corrupt
// contents. An error means that the store has failed.
func (s *ClusterBackups) List(ctx context.Context) (backups []*Manifest, faults []Fault, _ error) {
	if err := s.read(ctx, backupsFolder, s.listed...); err != nil {
		return nil, nil, err
	}
	sizes, err := s.vault.partSizes(ctx, s.Cluster)
	if err != nil {
		return nil, nil, err
	}
	whole := map[string]bool{"": true}
	for _, l := range s.listed {
		cause := l.fault
		if cause == nil {
			cause = s.vault.checkSizes(l.manifest, sizes)
		}
		if cause == nil && !whole[l.manifest.Base] {
			cause = fmt.Errorf("it builds on backup %d, which is missing or can't be restored",
				numberOf(l.manifest.Base))
		}
		whole[l.Name] = cause == nil
		if cause == nil {
			backups = append(backups, l.manifest)
		} else {
			fault := Fault{Number: numberOf(l.Name), Cause: cause}
			if l.fault == nil {
				fault.Manifest = l.manifest
			}
			faults = append(faults, fault)
		}
	}
	return backups, faults, nil
}

func (v *Vault) partSizes(ctx context.Context, cluster string) (map[string]int64, error) {
	entries, err := v.store.List(ctx, path.Join(cluster, partsFolder))
	sizes := make(map[string]int64, len(entries))
	for _, e := range entries {
		sizes[e.Name] = e.Size
	}
	return sizes, err
}

// checkListed checks that the store lists every object of backup m with the expected size.
func (v *Vault) checkListed(ctx context.Context, m *Manifest) error {
	sizes, err := v.partSizes(ctx, m.Cluster)
	if err != nil {
		return err
	}
	return v.checkSizes(m, sizes)
}

// checkSizes returns an error unless every entry of m.Parts appears in sizes with the expected
// size.
func (v *Vault) checkSizes(m *Manifest, sizes map[string]int64) error {
	for _, p := range m.Parts {
		if size, ok := sizes[p.Name]; !ok {
			return fmt.Errorf("%w: %s/%s is missing",
				backupfile.ErrCorrupt, v, path.Join(m.Cluster, partsFolder, p.Name))
		} else if size != p.Size {
			return fmt.Errorf("%w: %s/%s has %d bytes instead of %d",
				backupfile.ErrCorrupt, v, path.Join(m.Cluster, partsFolder, p.Name), size, p.Size)
		}
	}
	return nil
}

// Chain opens m and the backups that it builds on. It reads only their headers. When ctx ends, all
// reading of the chain fails.
func (s *ClusterBackups) Chain(ctx context.Context, m *Manifest, pace ThrottleFunc) (chain backupfile.Chain, _ error) {
	manifests, err := s.lineage(ctx, m.Name)
	if err != nil {
		return nil, err
	}
	for _, m := range manifests {
		b, err := s.OpenBackup(ctx, m, len(manifests), pace)
		if err != nil {
			return nil, err
		}
		chain = chain.Append(b)
	}
	return chain, nil
}

// OpenBackup is like Chain, but opens only m. readers is the number of backups that are read together,
// and share the buffers.
func (s *ClusterBackups) OpenBackup(
	ctx context.Context, m *Manifest, readers int, pace ThrottleFunc,
) (*backupfile.Backup, error) {
	b, err := s.vault.openBackup(ctx, m, readers, pace)
	if s.usesCopies && IsCorruption(err) {
		if copied, copyErr := s.vault.openBackup(ctx, m.withIndexCopy(), readers, pace); !IsCorruption(copyErr) {
			b, err = copied, copyErr
		}
	}
	if err != nil {
		return nil, err
	}
	if b.ID != m.ID {
		return nil, fmt.Errorf("%s: %w: its data and its manifest have different backup ids", b.Name, backupfile.ErrCorrupt)
	}
	b.Number = m.Number()
	b.Started = m.Started
	b.Ended = m.Ended
	b.Totals = m.Totals
	b.Size = m.Size()
	b.Cut = m.Cut
	return b, nil
}

func (v *Vault) openBackup(
	ctx context.Context, m *Manifest, readers int, pace ThrottleFunc,
) (*backupfile.Backup, error) {
	if m.Format == piecesFormat {
		return v.openPieces(ctx, m, readers, pace)
	}
	open := func() io.Reader { return v.newPartReader(ctx, m, readers, pace) }
	return backupfile.Remote(nameOf(m), open, v.openDamaged(ctx, m, m.Parts, pace))
}

// Verify is like List, but reads all records of all backups.
func (s *ClusterBackups) Verify(ctx context.Context, pace ThrottleFunc) (backups []*Manifest, faults []Fault, err error) {
	if backups, faults, err = s.List(ctx); err != nil {
		return nil, nil, err
	}
	links := make([]backupfile.ChainEntry, len(backups))
	for i, m := range backups {
		links[i] = backupfile.ChainEntry{ID: m.Name, Base: m.Base, Name: nameOf(m)}
	}
	damage, err := backupfile.FindCorruption(links,
		func(i int) error { return s.readAll(ctx, backups[i], pace) }, IsFault)
	if err != nil {
		return nil, nil, err
	}
	for _, m := range backups {
		if err := damage[m.Name]; err != nil {
			faults = append(faults, Fault{m.Number(), err, m})
		}
	}
	slices.SortStableFunc(faults, func(a, b Fault) int { return cmp.Compare(a.Number, b.Number) })
	return slices.DeleteFunc(backups, func(m *Manifest) bool { return damage[m.Name] != nil }), faults, nil
}

func (s *ClusterBackups) readAll(ctx context.Context, m *Manifest, pace ThrottleFunc) error {
	chain, err := s.Chain(ctx, m, pace)
	if err != nil {
		return err
	}
	if err := chain.ReadLayers(); err != nil || chain.HasSections() {
		return err
	}
	return chain.WithoutReplaced().ReadAll()
}

func nameOf(m *Manifest) string { return fmt.Sprintf("backup %d", m.Number()) }

// isClusterID reports whether name has the form of a cluster's id, which names the folder of its backups.
func isClusterID(name string) bool {
	_, err := uuid.Parse(name)
	return err == nil
}
