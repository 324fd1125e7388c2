package faultfs

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"
)

// kind is the type of the mounts. mountinfo shows it after "fuse.".
const kind = "ringd-faultfs"

// maxWrite is the largest write that the kernel passes on at once.
const maxWrite = 1 << 20

// FS is a mounted file system. Several goroutines may use it.
//
// Locks are taken in this order: world, names, files, file.mu, quota.mu.
type FS struct {
	// Dir is where the file system is mounted.
	Dir string

	live, trash string // directories of the store
	server      *fuse.Server
	root        *node
	quota       spaceQuota
	faults      activeFaults
	lies        atomic.Pointer[[]string]
	syncs       atomic.Int64 // how many fsyncs have begun
	closing     chan struct{}
	closed      sync.Once

	// Every operation holds world for reading. A crash holds it for writing.
	world   sync.RWMutex
	crashes uint64 // guarded by world

	names struct {
		sync.RWMutex
		journal *journal
		// removals counts how often a directory was removed, by its inode number. A crash can bring
		// it back, but the kernel takes it for dead. So it returns with another generation.
		removals map[uint64]uint64
	}
	files struct {
		sync.Mutex
		known map[uint64]*file // files by inode number
	}
}

// ContentDir returns the directory in which a store keeps the content of its file system.
func ContentDir(store string) string { return filepath.Join(store, "live") }

// Mount mounts a file system on dir, whose content is kept in store. Both directories are created if
// they don't exist. store has to be on another file system. What it contains already counts as synced.
func Mount(dir, store string) (*FS, error) {
	f := &FS{
		Dir: dir, live: ContentDir(store), trash: filepath.Join(store, "removed"),
		closing: make(chan struct{}),
	}
	if err := errors.Join(os.MkdirAll(dir, 0o755), os.RemoveAll(f.trash),
		os.MkdirAll(f.live, 0o755), os.MkdirAll(f.trash, 0o755)); err != nil {
		return nil, fmt.Errorf("faultfs: %w", err)
	}
	f.quota.dir = f.live
	f.names.journal = newJournal(f.trash)
	f.names.removals = make(map[uint64]uint64)
	f.files.known = make(map[uint64]*file)

	var st syscall.Stat_t
	if err := syscall.Stat(f.live, &st); err != nil {
		return nil, fmt.Errorf("faultfs: %s: %w", f.live, err)
	}
	data := &fs.LoopbackRoot{Path: f.live, Dev: uint64(st.Dev)}
	f.root = &node{LoopbackNode: fs.LoopbackNode{RootData: data}, fs: f}
	data.RootNode = f.root

	// The kernel caches only the content of open files, because a crash changes everything else without
	// telling it.
	var never time.Duration
	server, err := fs.Mount(dir, f.root, &fs.Options{
		EntryTimeout: &never, AttrTimeout: &never, NegativeTimeout: &never,
		MountOptions: fuse.MountOptions{
			DirectMountStrict: true, AllowOther: true, MaxWrite: maxWrite,
			FsName: mountName(), Name: kind, DisableXAttrs: true, ExplicitDataCacheControl: true,
			DisableSplice: true, // a read of maxWrite bytes does not fit into a pipe
		},
	})
	if err != nil {
		return nil, fmt.Errorf("faultfs: mount on %s: %w", dir, err)
	}
	f.server = server
	return f, nil
}

// Loss says how much of the unsynced data a crash loses.
type Loss struct {
	// Some is set if the crash loses only a part, which Seed decides.
	Some bool
	Seed uint64
}

// Crash removes unsynced data. Files that are open become useless, so it should be called after the
// processes that used the file system were killed.
func (f *FS) Crash(loss Loss) error {
	f.world.Lock()
	defer f.world.Unlock()
	f.names.Lock()
	defer f.names.Unlock()
	f.files.Lock()
	defer f.files.Unlock()
	f.crashes++

	var random *rand.Rand
	if loss.Some {
		random = rand.New(rand.NewPCG(loss.Seed, 0))
	}
	var all []*file
	for _, x := range f.files.known {
		all = append(all, x)
	}
	slices.SortFunc(all, func(a, b *file) int { return int(int64(a.inode) - int64(b.inode)) })
	var err error
	for _, x := range all {
		err = errors.Join(err, x.lose(random))
		f.forgetLocked(x)
	}
	// Open handles are useless from now on. Whoever opens a file again gets a new one.
	clear(f.files.known)
	if err := errors.Join(err, f.names.journal.lose(random)); err != nil {
		return fmt.Errorf("faultfs: crash: %w", err)
	}
	return nil
}

func (x *file) lose(random *rand.Rand) error {
	x.mu.Lock()
	defer x.mu.Unlock()
	if random == nil {
		return x.mu.undo.lose(x.f)
	}
	size, err := x.size()
	if err != nil {
		return err
	}
	return x.mu.undo.loseSome(x.f, size, random)
}

// Lie makes fsyncs at matching paths report success without syncing, so that a crash loses the data.
// The patterns are like that of Fault, and "*" matches everything. They replace those of an earlier
// call, so a call without patterns makes all fsyncs honest again.
func (f *FS) Lie(patterns ...string) { f.lies.Store(&patterns) }

// lie reports whether an fsync at this path only pretends to sync.
func (f *FS) lie(name func() string) bool {
	patterns := f.lies.Load()
	if patterns == nil {
		return false
	}
	return slices.ContainsFunc(*patterns, func(pattern string) bool { return match(pattern, name()) })
}

// Syncs returns how many fsyncs of files and directories have begun.
func (f *FS) Syncs() int64 { return f.syncs.Load() }

// Unsynced returns how many files and changes of directories a crash would affect.
func (f *FS) Unsynced() (files, changes int) {
	f.names.RLock()
	changes = len(f.names.journal.changes)
	f.names.RUnlock()
	f.files.Lock()
	defer f.files.Unlock()
	for _, x := range f.files.known {
		x.mu.Lock()
		if !x.mu.undo.clean() {
			files++
		}
		x.mu.Unlock()
	}
	return files, changes
}

// dropCaches makes the kernel forget what it has cached of files.
func (f *FS) dropCaches() {
	var visit func(n *fs.Inode)
	visit = func(n *fs.Inode) {
		for _, child := range n.Children() {
			visit(child)
		}
		if !n.IsDir() {
			_ = n.NotifyContent(0, 0)
		}
	}
	visit(f.root.EmbeddedInode())
}

// Close unmounts the file system. The processes that use it should have ended. The store keeps all
// data, synced or not. Processes that still see the file system in a mount namespace of their own get
// errors.
func (f *FS) Close() error {
	var err error
	f.closed.Do(func() {
		close(f.closing)
		err = f.unmount()
	})
	return err
}

func (f *FS) unmount() error {
	var st unix.Stat_t
	if err := unix.Stat(f.Dir, &st); err != nil {
		return fmt.Errorf("faultfs: %s: %w", f.Dir, err)
	}
	// The abort has to come first. After the unmount, the kernel gives the number of the connection to the next mount.
	errAbort := abort(unix.Minor(st.Dev))
	if err := unix.Unmount(f.Dir, unix.MNT_DETACH); err != nil {
		return fmt.Errorf("faultfs: unmount %s: %w", f.Dir, err)
	}
	if errAbort != nil {
		return fmt.Errorf("faultfs: ending the mount on %s: %w", f.Dir, errAbort)
	}
	f.server.Wait()
	return nil
}

// abort ends a FUSE connection of the kernel by its number.
func abort(connection uint32) error {
	dir, err := os.MkdirTemp("", "ringd-fusectl-")
	if err != nil {
		return err
	}
	if err := unix.Mount("none", dir, "fusectl", 0, ""); err != nil {
		return errors.Join(err, os.Remove(dir))
	}
	err = os.WriteFile(filepath.Join(dir, fmt.Sprint(connection), "abort"), []byte("1"), 0)
	return errors.Join(err, unix.Unmount(dir, unix.MNT_DETACH), os.Remove(dir))
}
