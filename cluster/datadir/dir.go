package datadir

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"uuid"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/durable"
	"github.com/ringd/ringd/ring"
)

// Dir is a member's data directory. No other process can open it at the same time.
type Dir struct {
	path string
	lock io.Closer
	// startsDamage is set if the count of starts was taken from the cluster state, and says why.
	startsDamage error

	// writing serializes the updates of the identity file in Dir.change.
	writing sync.Mutex
	mu      struct {
		sync.Mutex
		identity memberIdentity
		starts   state.StartRecord
	}
}

// memberIdentity says which member the directory belongs to. ID never changes, and Name only while ClusterID is empty.
type memberIdentity struct {
	Format int           `json:"format"`
	ID     ring.MemberID `json:"id"`
	Name   string        `json:"name"`
	// ClusterID is empty until the member belongs to a cluster.
	ClusterID string `json:"cluster_id"`
	// Begins is true if this member created the cluster and has yet to write the first entry of the
	// cluster's raft log.
	Begins bool `json:"begins,omitempty"`
	// BeginsLog is the name of a raft log that this member created in a disaster recovery, and whose
	// first entry it has yet to write. The field is ignored unless the saved state belongs to that log.
	BeginsLog string `json:"founds,omitempty"`
	// Founder records which member this one has allowed to create the cluster, so that it allows no
	// other, even after a restart. If this member has since learned of an existing cluster, Founder
	// holds an address in that cluster and no ID. The field Claims counts this member's own
	// requests to create the cluster.
	Founder FounderClaim `json:"founder,omitzero"`
	Claims  uint64       `json:"claims,omitempty"`
	// RejoinAt is where a removed gateway joins again. It is cleared when the gateway has joined.
	RejoinAt string `json:"rejoin_at,omitempty"`
}

// startsOnDisk is the content of StartsFile.
type startsOnDisk struct {
	Format int `json:"format"`
	state.StartRecord
}

const (
	dirFormat = 1
	// sparseFormat is the format number written to IdentityFile while the store's Merkle trees
	// may lack entries; see MarkSparseTrees. The file is otherwise the same.
	sparseFormat = 2
	// redoFormat replaces sparseFormat while the store may have a redo record; see SetRedoMark.
	redoFormat = 3
)

// ReplaceAdvice tells the operator what to do with a member that can't use its data directory any more.
const ReplaceAdvice = `run "ringctl replace-disk NAME", and start with an empty data directory`

// Open locks and opens a data directory, and creates it if it does not exist. If name is empty,
// an existing member keeps its name, and a new member is named after the host.
//
// A member can be renamed until it belongs to a cluster, but it keeps its id. So if a join
// succeeded and only its answer was lost, the cluster rejects the new name with an error that gives
// the old name.
func Open(path, name string) (*Dir, error) {
	if err := os.MkdirAll(path, 0o700); err != nil {
		return nil, fmt.Errorf("creating the data directory: %w", err)
	}
	// Ignore a permission error: a process that can't read the parent directory can't sync it, but did
	// not create the data directory in it either.
	if err := durable.SyncDir(filepath.Dir(filepath.Clean(path))); err != nil && !errors.Is(err, fs.ErrPermission) {
		return nil, fmt.Errorf("syncing the parent of the data directory: %w", err)
	}
	if err := checkOwner(path); err != nil {
		return nil, err
	}
	lock, err := Lock(path)
	if err != nil {
		return nil, err
	}
	d := &Dir{path: path, lock: lock}
	if err := d.open(name); err != nil {
		_ = d.Close()
		return nil, err
	}
	return d, nil
}

// Read is a read-only Open: it neither creates nor locks the directory. The result must be
// neither changed nor closed.
func Read(path, name string) (*Dir, error) {
	d := &Dir{path: path}
	if err := checkOwner(path); err != nil {
		return d, err
	}
	return d, d.load(name, func(string, any) error { return nil })
}

// NameFor returns the name that a member would have after Open(path, name). It changes nothing on the disk.
func NameFor(path, name string) (string, error) {
	if name != "" {
		return name, nil
	}
	if have, found, err := (&Dir{path: path}).readIdentity(); found || err != nil {
		return have.Name, err
	}
	name, err := os.Hostname()
	if err != nil {
		return "", fmt.Errorf("reading the host name, the default of --name: %w", err)
	}
	return name, nil
}

// open loads the directory. If an earlier process was interrupted while it moved a former member's
// files out of the way, open finishes that job and creates a new member identity.
func (d *Dir) open(name string) error {
	if err := d.load(name, d.write); err != nil {
		return err
	}
	// Earlier releases wrote no checksums. The other files get theirs when this start rewrites them.
	for _, file := range []string{IdentityFile, StoreFile} {
		if _, err := d.read(file, new(struct{})); err != nil {
			continue // The file's reader reports that.
		}
		if err := AddChecksum(d.Path(file), WithChecksumField); err != nil {
			return err
		}
	}
	if hasMoved, err := finishAside(d.path, d.ID()); err != nil || !hasMoved {
		return err
	}
	return d.load(name, d.write)
}

// load reads the member's identity and start count. If the directory has no identity yet, load
// generates one and writes it with the function save.
func (d *Dir) load(name string, save func(file string, v any) error) error {
	have, found, err := d.readIdentity()
	if err != nil {
		return err
	}
	if !found {
		if err := d.refuseLeftovers(); err != nil {
			return err
		}
		if name, err = NameFor(d.path, name); err != nil {
			return err
		}
		have = memberIdentity{Format: dirFormat, ID: ring.MemberID(uuid.New()), Name: name}
		if err := save(IdentityFile, have); err != nil {
			return err
		}
	}
	if err := d.checkFormat(IdentityFile, have.Format); err != nil {
		return err
	}
	if have.ClusterID == "" && !IsMissing(d.Path(StartsFile)) {
		// Without this check, the member could create a new cluster over its data.
		return fmt.Errorf("%s names no cluster, although this member has run in one: restore the current version of that file, or %s",
			d.Path(IdentityFile), ReplaceAdvice)
	}
	if name != "" && have.Name != name {
		if have.ClusterID != "" {
			return fmt.Errorf("the data directory %s belongs to member %q, not %q: a member keeps its name, so omit --name, or start with an empty directory", d.path, have.Name, name)
		}
		have.Name = name
		if err := save(IdentityFile, have); err != nil {
			return err
		}
	}
	if have.ID.IsZero() {
		return fmt.Errorf("data directory: %s has no member id: restore that file, or %s", d.Path(IdentityFile), ReplaceAdvice)
	}
	starts, err := d.readStarts(have.ID)
	if err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mu.identity = have
	d.mu.starts = starts
	return nil
}

func (d *Dir) readIdentity() (have memberIdentity, found bool, err error) {
	found, err = d.read(IdentityFile, &have)
	if err != nil && !errors.Is(err, fs.ErrPermission) {
		err = fmt.Errorf("%w; if that lasts, restore the file, or %s", err, ReplaceAdvice)
	}
	return have, found, err
}

// readStarts returns the record of the member's starts. If its file is corrupt, the count in the
// saved cluster state stands in. The other members check that count like any other.
func (d *Dir) readStarts(id ring.MemberID) (state.StartRecord, error) {
	counted := startsOnDisk{Format: dirFormat}
	_, err := d.read(StartsFile, &counted)
	if errors.Is(err, ErrCorrupt) {
		if s, stateErr := d.SavedState(); stateErr == nil {
			d.startsDamage = err
			return state.StartRecord{Count: s.Members[id].Starts}, nil
		}
	}
	if err != nil {
		return state.StartRecord{}, fmt.Errorf("%w; if that lasts, %s", err, ReplaceAdvice)
	}
	return counted.StartRecord, d.checkFormat(StartsFile, counted.Format)
}

// refuseLeftovers returns an error if a directory without identity has data of a member. Otherwise
// a new member would take over that data.
func (d *Dir) refuseLeftovers() error {
	for _, name := range []string{StartsFile, StateFile, StoreFile, RaftDir} {
		if _, err := os.Lstat(d.Path(name)); err == nil {
			return fmt.Errorf("the data directory %s has a member's %s but no %s: restore that file, or %s",
				d.path, name, IdentityFile, ReplaceAdvice)
		} else if !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("checking the data directory: %w", err)
		}
	}
	return nil
}

func (d *Dir) checkFormat(name string, format int) error {
	if format != dirFormat && (name != IdentityFile || !isSparseFormat(format)) {
		return fmt.Errorf("data directory: %s has format %d, and this ringd reads %d", d.Path(name), format, dirFormat)
	}
	return nil
}

func (d *Dir) identity() memberIdentity {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.mu.identity
}

// ID returns the member's id.
func (d *Dir) ID() ring.MemberID { return d.identity().ID }

// Name returns the member's name.
func (d *Dir) Name() string { return d.identity().Name }

// ClusterID returns the id of the member's cluster. It is empty if the member has not joined one.
func (d *Dir) ClusterID() string { return d.identity().ClusterID }

// SetCluster records which cluster the member belongs to, and whether it created the cluster.
func (d *Dir) SetCluster(id string, begins bool) error {
	return d.change(func(i *memberIdentity) {
		i.ClusterID = id
		i.Begins = begins
		i.Founder = FounderClaim{}
		i.RejoinAt = ""
	})
}

// change applies f to the identity, and saves the result durably.
func (d *Dir) change(f func(*memberIdentity)) error {
	d.writing.Lock()
	defer d.writing.Unlock()
	before := d.identity()
	next := before
	f(&next)
	if next == before {
		return nil
	}
	if err := d.write(IdentityFile, next); err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mu.identity = next
	return nil
}

// StartsDamage says why the count of starts was taken from the saved cluster state. It is nil if the
// count's own file is intact.
func (d *Dir) StartsDamage() error { return d.startsDamage }

// Starts returns the record of the member's starts.
func (d *Dir) Starts() state.StartRecord {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.mu.starts
}

// SetStarts durably saves the record of the member's starts. It is not safe for concurrent use.
func (d *Dir) SetStarts(s state.StartRecord) error {
	if err := d.write(StartsFile, startsOnDisk{Format: dirFormat, StartRecord: s}); err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mu.starts = s
	return nil
}

// storeID is the content of StoreFile.
type storeID struct {
	Store string `json:"store"`
}

// Store returns the name that SetStore saved, which identifies the member's object store. It is
// empty if the directory never had a store.
func (d *Dir) Store() (string, error) {
	var id storeID
	if _, err := d.read(StoreFile, &id); err != nil {
		return "", fmt.Errorf("%w; if that lasts, remove %s and start again; but if the store was emptied or replaced as well, %s",
			err, d.Path(StoreFile), ReplaceAdvice)
	}
	return id.Store, nil
}

// SetStore sets the name of the store, durably.
func (d *Dir) SetStore(name string) error { return d.write(StoreFile, storeID{Store: name}) }

func isSparseFormat(format int) bool { return format == sparseFormat || format == redoFormat }

// MarkSparseTrees durably records that the store's Merkle trees may lack entries. Releases up to 0.2,
// which rely on those entries, then refuse to open the directory.
func (d *Dir) MarkSparseTrees() error {
	return d.change(func(i *memberIdentity) { i.Format = max(i.Format, sparseFormat) })
}

// HasRedoMark returns the value last saved by SetRedoMark.
func (d *Dir) HasRedoMark() bool { return d.identity().Format == redoFormat }

// SetRedoMark durably records whether the store may have the redo record of an ingestion. While isSet
// is true, releases up to 0.6, which would ignore that record, refuse to open the directory. Setting the
// mark implies MarkSparseTrees.
func (d *Dir) SetRedoMark(isSet bool) error {
	return d.change(func(i *memberIdentity) {
		if isSet {
			i.Format = redoFormat
		} else if i.Format == redoFormat {
			i.Format = sparseFormat
		}
	})
}

// Reset turns the directory of a gateway that has left its cluster into that of a new member with
// the same name. No running member may use the directory meanwhile.
func (d *Dir) Reset() error { return d.ResetToJoin("") }

// ResetToJoin is like Reset. The new member joins at the given address, also without --join.
func (d *Dir) ResetToJoin(addr string) error {
	for _, name := range []string{StartsFile, PeersFile, StateFile} {
		if err := os.Remove(d.Path(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("resetting the data directory: %w", err)
		}
	}
	return d.change(func(i *memberIdentity) {
		*i = memberIdentity{Format: dirFormat, ID: ring.MemberID(uuid.New()), Name: i.Name, RejoinAt: addr}
	})
}

// RejoinAt returns the address that was passed to ResetToJoin. It is empty once the member has joined.
func (d *Dir) RejoinAt() string { return d.identity().RejoinAt }

// Root returns the path of the directory itself, as it was passed to Open.
func (d *Dir) Root() string { return d.path }

// Path returns the path of the named file in the directory.
func (d *Dir) Path(name string) string { return filepath.Join(d.path, name) }

// Close lets other processes open the directory.
func (d *Dir) Close() error { return d.lock.Close() }
