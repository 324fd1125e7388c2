package vault

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/ringd/ringd/internal/base/yield"
	"github.com/ringd/ringd/internal/feature/backup/objects"
)

// Config says where a vault is, and how to access it.
type Config struct {
	// Location is s3://BUCKET/PREFIX, or a directory.
	Location string
	// KeyFile is a file of encryption keys in the "age" format, one per line. The first key encrypts
	// new backups.
	KeyFile     string
	Credentials objects.Credentials
	// RetryFor is how long a request is repeated while the store is busy.
	RetryFor time.Duration
	// Yielder, if not nil, lets requests run while backups are written and verified.
	Yielder *yield.Yielder
	// StoreBytes and MemoryBytes are the sizes of the store and of the memory of the member that writes
	// backups. They determine the size of the parts. Each is 0 if it is unknown.
	StoreBytes, MemoryBytes int64
}

// Vault is a location for the backups of any number of clusters.
type Vault struct {
	store   *retryingStore
	keys    []encryptionKey
	keyFile string
	// partBytes is the size of the parts (objects) into which backups are split. A backup buffers one
	// part in memory.
	partBytes   int64
	memoryBytes int64
	// passPause is the delay before failed partitions are retried.
	passPause time.Duration
	yielder   *yield.Yielder
}

// Open reads the keys and the credentials. It does not contact the store. The caller closes the vault.
func Open(c Config) (*Vault, error) {
	store, err := objects.Open(c.Location, c.Credentials)
	if err != nil {
		return nil, err
	}
	keys, err := readKeys(c.KeyFile)
	if err != nil {
		return nil, err
	}
	retrying := &retryingStore{Store: objects.Yielding(store, c.Yielder), retryFor: c.RetryFor, readWithin: time.Minute}
	return &Vault{
		store: retrying, keys: keys, keyFile: c.KeyFile, passPause: time.Second, yielder: c.Yielder,
		partBytes: partBytesFor(c.StoreBytes, c.MemoryBytes), memoryBytes: c.MemoryBytes,
	}, nil
}

// Close frees the connections to the store.
func (v *Vault) Close() { v.store.Close() }

// String returns the location, without its options.
func (v *Vault) String() string { return v.store.String() }

// IsAt reports whether location is a vault: a URL, or a directory that was prepared by Vault.Mark
// or contains encrypted backups. Other directories hold plain backup files.
func IsAt(location string) bool {
	if objects.IsURL(location) || exists(filepath.Join(location, marksFolder)) {
		return true
	}
	entries, _ := os.ReadDir(location) // empty if location is a file or a pipe
	return slices.ContainsFunc(entries, func(e os.DirEntry) bool {
		return isClusterID(e.Name()) && exists(filepath.Join(location, e.Name(), backupsFolder))
	})
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// put stores an object of a backup. It checks every time that the location is still marked for
// backups, because a directory may be unmounted during the backup.
func (v *Vault) put(ctx context.Context, name string, content []byte) error {
	if err := v.CheckMark(ctx); err != nil {
		return err
	}
	return v.store.Put(ctx, name, content)
}

// read is like Store.Read, but tells a bad object from a failing store, so that one object on a
// lost disk can't stop all backups and restores. It returns ErrUnreadable if reading the object
// fails twice while another object (in marksFolder) stays readable.
func (v *Vault) read(ctx context.Context, name string, offset int64, p []byte) (int, error) {
	n, err := v.store.Read(ctx, name, offset, p)
	if !v.failsAlone(ctx, err) {
		return n, err
	}
	n, err = v.store.Read(ctx, name, offset, p)
	if v.failsAlone(ctx, err) {
		err = fmt.Errorf("%w: %v", objects.ErrUnreadable, err)
	}
	return n, err
}

// failsAlone reports whether err is an unexplained failure of a single object, while the store
// itself works (an object in marksFolder can still be read). Throttling never counts, because S3
// throttles each prefix separately.
func (v *Vault) failsAlone(ctx context.Context, err error) bool {
	if err == nil || IsFault(err) || errors.Is(err, objects.ErrBusy) {
		return false
	}
	marks, err := v.store.List(ctx, marksFolder)
	return err == nil && slices.ContainsFunc(marks, func(m objects.Entry) bool {
		_, err := v.store.Read(ctx, marksFolder+"/"+m.Name, 0, make([]byte, 1))
		return err == nil
	})
}
