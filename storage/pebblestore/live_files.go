package pebblestore

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/storage/pebblestore/internal/tablerepair"
)

// liveFiles are the tables and blob files that the manifest lists, by name.
type liveFiles map[string]liveFile

// liveFile is what the manifest says about a table's file. It is empty for a blob file.
type liveFile struct {
	size     int64
	identity tablerepair.Identity
	// bounds are the key ranges for which the store uses the file. Several virtual tables may share it.
	bounds []storage.Range
}

func isTable(name string) bool { return strings.HasSuffix(name, ".sst") }

// checkLiveFiles compares the tables and blob files with the manifest, before Pebble changes
// anything. It notes files of a wrong size for the repair. It fails if a file is missing, because
// that file may come back, and a repair can't be undone.
func (s *Store) checkLiveFiles(o *pebble.Options) (liveFiles, error) {
	d := s.damage
	o.EnsureDefaults()
	files, err := readLiveFiles(d.dir, o)
	if err != nil {
		return nil, err
	}
	s.tables.readerOptions = o.MakeReaderOptions()
	var missing []string
	var corrupt []corruptionEntry
	for _, name := range slices.Sorted(maps.Keys(files)) {
		info, err := d.fs.Stat(d.path(name))
		switch f := files[name]; {
		case errors.Is(err, os.ErrNotExist):
			missing = append(missing, name)
		case err != nil:
			return nil, unreadableFileError(d.path(name), err)
		case isBlob(name):
			if info.Size() < tablerepair.BlobFooterBytes { // the manifest does not know the size of a repaired blob file
				corrupt = append(corrupt, corruptionEntry{Table: name, Range: noKeys})
			}
		case info.Size() != f.size:
			corrupt = append(corrupt, corruptionEntry{Table: name, Range: f.bounds[0]})
		default:
			s.tables.unverified.Store(d.path(name), f.identity)
		}
	}
	if len(missing) > 0 {
		return nil, missingFilesError(missing)
	}
	if o.ReadOnly {
		return files, nil
	}
	for _, e := range corrupt {
		if _, err := d.recordFile(e.Table, e.Range); err != nil {
			return nil, err
		}
	}
	return files, nil
}

// giveUpAdvice tells an operator how to accept the loss of a table or a blob file.
const giveUpAdvice = "If a file is lost for good, put an empty file in its place: " +
	"the next start then gives up its keys, and fetches them from the other replicas, if there are any"

func missingFilesError(names []string) error {
	const namesMax = 20
	list := strings.Join(names[:min(len(names), namesMax)], ", ")
	if len(names) > namesMax {
		list += fmt.Sprintf(" and %d more", len(names)-namesMax)
	}
	return fmt.Errorf("%w: files are missing: %s. Put them back. %s", storage.ErrCorrupt, list, giveUpAdvice)
}

func unreadableFileError(path string, cause error) error {
	return fmt.Errorf("%s can't be read: %w. Fix that, and start again. %s", path, cause, giveUpAdvice)
}

// explainIngestedTable adds advice to an error of pebble.Open, if it is about an ingested table that
// only the write-ahead log lists. Such a table can't be repaired, because nothing else knows its keys.
func explainIngestedTable(err error) error {
	if !strings.Contains(err.Error(), "flushable ingest files") {
		return err
	}
	return fmt.Errorf("%w: a table (.sst) is missing or unreadable: %w. Put it back. If it is lost for good, "+
		"move the store's directory away: the next start then fetches all keys from the other replicas, if there are any",
		storage.ErrCorrupt, err)
}

// readLiveFiles reads the manifest of the store in dir, if there is one. It changes nothing.
func readLiveFiles(dir string, o *pebble.Options) (liveFiles, error) {
	files := make(liveFiles)
	if _, err := o.FS.Stat(dir); errors.Is(err, os.ErrNotExist) {
		return files, nil
	}
	o = o.Clone()
	o.ReadOnly = true
	o.DisableConsistencyCheck = true
	o.FS = withoutLogsFS{o.FS}
	db, err := pebble.Open(dir, o)
	if errors.Is(err, pebble.ErrDBDoesNotExist) {
		return files, nil
	}
	if err != nil {
		return nil, err
	}
	// DB.SSTables fails if a file is missing. The version of a read-only database never changes.
	version := db.DebugCurrentVersion()
	for _, level := range version.Levels {
		for m := range level.All() {
			t := pebble.SSTableInfo{TableInfo: m.TableInfo(), Virtual: m.Virtual, BackingSSTNum: m.TableBacking.DiskFileNum}
			name := tableName(t)
			files[name] = liveFile{
				size:     int64(m.TableBacking.Size),
				identity: identityOf(t),
				bounds:   append(files[name].bounds, keysOf(t)),
			}
		}
	}
	for f := range version.BlobFiles.All() {
		files[blobName(uint64(f.Physical.FileNum))] = liveFile{}
	}
	return files, db.Close()
}

func identityOf(t pebble.SSTableInfo) tablerepair.Identity {
	id := tablerepair.Identity{Oldest: t.SmallestSeqNum, Newest: t.LargestSeqNum}
	if !t.Virtual {
		id.Keys = new(keysOf(t))
	}
	return id
}

// withoutLogsFS hides the write-ahead logs, so that Pebble spends no time on replaying them.
type withoutLogsFS struct{ vfs.FS }

// List implements vfs.FS.
func (fs withoutLogsFS) List(dir string) ([]string, error) {
	names, err := fs.FS.List(dir)
	return slices.DeleteFunc(names, isLog), err
}
