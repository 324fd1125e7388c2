package vault

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

// Errors that Check returns, besides corruption.
var (
	// ErrMissing means that the location lacks the cluster's last backup.
	ErrMissing = errors.New("the last backup is missing")
	// ErrForeign means that another cluster with the same id, such as a clone, has written a scheduled
	// backup since this cluster's last backup.
	ErrForeign = errors.New("a copy of this cluster writes to the same place")
)

// ExpectedBackups is a cluster's own record of its scheduled backups, which Check compares with the
// vault.
type ExpectedBackups struct {
	Cluster string
	// LastNumber and LastName identify the cluster's last backup. LastName is empty if unknown.
	LastNumber int
	LastName   string
	// Token is the Job.Token of all backup attempts that this cluster has made since its last backup. A
	// newer manifest with a different, non-empty token was written by a clone of the cluster.
	Token string
}

// Check verifies that the vault contains the backups described by e. It reads only manifests and
// object listings. It returns ErrForeign, ErrMissing, or an error for which IsCorruption is true.
// Any other error means that the check could not be completed.
func (v *Vault) Check(ctx context.Context, e ExpectedBackups) error {
	s, err := v.clusterBackups(ctx, e.Cluster)
	if err != nil {
		return err
	}
	if err := s.checkNoForeign(ctx, e); err != nil || e.LastName == "" {
		return err
	}
	if find(s.listed, e.LastName) == nil {
		err = ErrMissing
	} else {
		err = s.checkChain(ctx, e.LastName)
	}
	if err == nil || needsOtherReader(err) {
		return nil
	}
	return cmp.Or(v.CheckMark(ctx), err) // an unmounted directory must not be reported as lost backups
}

func (s *ClusterBackups) checkNoForeign(ctx context.Context, e ExpectedBackups) error {
	for _, l := range slices.Backward(s.listed) {
		if numberOf(l.Name) <= e.LastNumber {
			break
		}
		if err := s.read(ctx, backupsFolder, l); err != nil {
			return err
		}
		// Check the token even if the manifest is signed with another key and can't be authenticated.
		if m := l.manifest; m != nil && m.Token != "" && m.Token != e.Token {
			return fmt.Errorf("%w: %s has backup %d, started at %s, which this cluster did not make",
				ErrForeign, s.vault, m.Number(), m.Started.Format(time.RFC3339))
		}
	}
	return nil
}

// checkNotOvertaken returns ErrForeign if a clone of the cluster has finished a scheduled backup
// while r was running. A later Check would miss the clone's backup if its number is lower than r's.
func (r *backupAttempt) checkNotOvertaken(ctx context.Context) error {
	if !r.RefusesForeign {
		return nil
	}
	s, err := r.vault.clusterBackups(ctx, r.draft.Cluster)
	if err != nil {
		return err
	}
	err = s.checkNoForeign(ctx, ExpectedBackups{LastNumber: r.NumberAbove, Token: r.Token})
	if err != nil && r.Confirm != nil {
		// The unexpected backup may instead come from a member of this cluster that has taken over the
		// backup schedule. Confirm then fails, and its error is returned in place of ErrForeign.
		return cmp.Or(r.Confirm(ctx), err)
	}
	return err
}

// checkChain returns an error unless all manifests and parts (data objects) that the named backup needs exist.
func (s *ClusterBackups) checkChain(ctx context.Context, name string) error {
	manifests, err := s.lineage(ctx, name)
	if err != nil {
		return err
	}
	sizes, err := s.vault.partSizes(ctx, s.Cluster)
	if err != nil {
		return err
	}
	for _, m := range manifests {
		if err := s.vault.checkSizes(m, sizes); err != nil {
			return err
		}
	}
	return nil
}

// IsCorruption reports whether err says that a backup can't be restored, even with a different key
// file or a newer release.
func IsCorruption(err error) bool { return IsFault(err) && !needsOtherReader(err) }

func needsOtherReader(err error) bool {
	return errors.Is(err, ErrWrongKey) || errors.Is(err, errNewerFormat)
}
