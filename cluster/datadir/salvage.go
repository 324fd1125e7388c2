package datadir

import (
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// SalvageDir is the data directory of a stopped member, opened read-only so that its objects can be
// salvaged. The member can't be started until Close.
type SalvageDir struct {
	path     string
	lock     io.Closer // nil if the directory has no lock file
	identity memberIdentity
	// state is the last cluster state that the member knew, unless stateErr is set. Most salvages don't
	// need it.
	state    *state.State
	stateErr error
}

// OpenSalvage opens a data directory. Errors are of KindInvalid or KindPrecondition.
func OpenSalvage(path string) (*SalvageDir, error) {
	if !filepath.IsAbs(path) {
		return nil, replica.Invalid("directory",
			"%q is not an absolute path: give one on the host of the member that receives the request", path)
	}
	d := &SalvageDir{path: filepath.Clean(path)}
	d.state, d.stateErr = (&Dir{path: d.path}).SavedState()
	raw, err := os.ReadFile(d.Path(IdentityFile))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, replica.Invalid("directory", "found no data directory of ringd at %s on this host: there is no %s",
			path, d.Path(IdentityFile))
	case err != nil:
		return nil, replica.Errorf(replica.KindPrecondition, "the data directory %s can't be read: %v", path, err)
	}
	if err := json.Unmarshal(raw, &d.identity); err != nil {
		return nil, replica.Errorf(replica.KindPrecondition, "decoding %s: %v", d.Path(IdentityFile), err)
	}
	if f := d.identity.Format; f != dirFormat && !isSparseFormat(f) {
		return nil, replica.Errorf(replica.KindPrecondition, "%s has format %d, and this ringd reads %d",
			d.Path(IdentityFile), d.identity.Format, dirFormat)
	}
	d.lock, err = lockReadOnly(d.path)
	if inUse, ok := errors.AsType[*InUseError](err); ok {
		return nil, replica.Errorf(replica.KindPrecondition,
			"the data directory %s is in use by a ringd (process %s): the directory of a running member can't be salvaged",
			path, inUse.PID)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // A copy of a directory may lack the lock file.
		return nil, replica.Errorf(replica.KindPrecondition, "%v", err)
	}
	return d, nil
}

// Check returns an error if the objects in the directory must not be salvaged into the cluster
// whose state is s.
func (d *SalvageDir) Check(s *state.State) error {
	m, in := s.Members[d.identity.ID]
	switch {
	case d.identity.ClusterID != s.ClusterID:
		return replica.Errorf(replica.KindPrecondition,
			"the data directory %s belongs to cluster %q, and this one is %s: data can only be salvaged into its own cluster",
			d.path, d.identity.ClusterID, s.ClusterID)
	case in && !m.Gone:
		return replica.ReasonNotRemoved.Errorf(
			"the data directory %s is that of member %s, which was not removed: start it, and it brings in what it holds by itself; or, if it can't be started, remove it first", d.path, m.Name)
	}
	return nil
}

// HasDeletedType reports whether the directory's keys under the given type name belong to a bucket
// type that has since been deleted in s.
func (d *SalvageDir) HasDeletedType(s *state.State, name string) (bool, error) {
	deleted, wasDeleted := s.DeletedTypes[name]
	if _, isReused := s.BucketTypes[name]; !wasDeleted || !isReused {
		return wasDeleted, nil
	}
	if d.stateErr != nil {
		return false, replica.Errorf(replica.KindPrecondition,
			"bucket type %q was deleted and created again, and it is unknown whether the directory holds the old or the new type: %v",
			name, d.stateErr)
	}
	_, knewOne := d.state.BucketTypes[name]
	return !knewOne || d.state.DeletedTypes[name].Number < deleted.Number, nil
}

// State returns the last cluster state that the member knew.
func (d *SalvageDir) State() (*state.State, error) { return d.state, d.stateErr }

// ID returns the id of the member.
func (d *SalvageDir) ID() ring.MemberID { return d.identity.ID }

// Name returns the name of the member.
func (d *SalvageDir) Name() string { return d.identity.Name }

// Path returns the path of the named file in the directory.
func (d *SalvageDir) Path(name string) string { return filepath.Join(d.path, name) }

// Close unlocks the directory, so that its member can be started again.
func (d *SalvageDir) Close() error {
	if d.lock == nil {
		return nil
	}
	return d.lock.Close()
}
