package vault

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
)

// Without its manifest or its index, nothing of a backup can be read. A full backup in piecesFormat has
// most of its chain's data, so it stores a copy of each among its parts. Only a salvage reads them.

const (
	manifestCopySuffix = ".manifest"
	indexCopySuffix    = ".index"
)

func indexCopyName(part string) string { return strings.TrimSuffix(part, ".age") + indexCopySuffix }

// putCopies stores the copies for the complete backup m, if it needs any.
func (v *Vault) putCopies(ctx context.Context, m *Manifest) error {
	if m.Format != piecesFormat || m.Base != "" {
		return nil
	}
	folder := path.Join(m.Cluster, partsFolder)
	for _, extent := range m.Index {
		content := make([]byte, extent.Offset+extent.Size)
		n, err := v.read(ctx, path.Join(folder, extent.Name), 0, content)
		if err == nil {
			err = v.put(ctx, path.Join(folder, indexCopyName(extent.Name)), content[:n])
		}
		if err != nil {
			return fmt.Errorf("copying the index: %w", err)
		}
	}
	return v.putManifest(ctx, partsFolder, m.Name+manifestCopySuffix, m)
}

// withIndexCopy returns a manifest like m that refers to the copy of its index.
func (m *Manifest) withIndexCopy() *Manifest {
	other := *m
	other.Index = slices.Clone(m.Index)
	for i, extent := range m.Index {
		other.Index[i].Name = indexCopyName(extent.Name)
	}
	return &other
}

// AllClustersForSalvage is like AllClusters, but its listings use the copies of missing or corrupt manifests
// and indexes.
func (v *Vault) AllClustersForSalvage(ctx context.Context) ([]*ClusterBackups, error) {
	return v.allClusters(ctx, v.backupsWithCopies)
}

func (v *Vault) backupsWithCopies(ctx context.Context, cluster string) (*ClusterBackups, error) {
	s, err := v.clusterBackups(ctx, cluster)
	if err != nil {
		return nil, err
	}
	s.usesCopies = true
	if err := s.read(ctx, backupsFolder, s.listed...); err != nil {
		return nil, err
	}
	parts, err := v.store.List(ctx, path.Join(cluster, partsFolder))
	if err != nil {
		return nil, err
	}
	for _, e := range parts {
		name, isCopy := strings.CutSuffix(e.Name, manifestCopySuffix)
		if !isCopy {
			continue
		}
		original := find(s.listed, name)
		if original != nil && original.fault == nil {
			continue
		}
		m, err := v.readManifest(ctx, cluster, partsFolder, e)
		if IsFault(err) {
			continue
		} else if err != nil {
			return nil, err
		}
		e.Name = m.Name
		s.listed = slices.DeleteFunc(s.listed, func(l *manifestEntry) bool { return l == original })
		s.listed = append(s.listed, &manifestEntry{Entry: e, manifest: m})
	}
	sortByNumber(s.listed)
	return s, nil
}
