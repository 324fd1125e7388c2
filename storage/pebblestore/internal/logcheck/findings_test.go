package logcheck

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"maps"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringd/ringd/storage"
)

const (
	manifestName = "MANIFEST-000005"
	logName      = "000007.log"
)

var errDisk = errors.New("the disk fails")

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// wholeRecord returns a chunk of the given type, whose header ends with the given bytes.
func wholeRecord(chunkType byte, header, payload []byte) []byte {
	covered := slices.Concat([]byte{chunkType}, header, payload)
	b := binary.LittleEndian.AppendUint32(nil, checksum(covered))
	b = binary.LittleEndian.AppendUint16(b, uint16(len(payload)))
	return append(b, covered...)
}

// edit returns a record of a MANIFEST by which testLog is not flushed, and begins with the write 21.
func edit(nextFile byte) []byte {
	return wholeRecord(1, nil, []byte{tagFirstLog, testLog, tagNextFile, nextFile, tagLastSequence, 20})
}

// batch returns a record of a log.
func batch(log uint32, sequence, syncedBytes uint64) []byte {
	header := binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint32(nil, log), syncedBytes)
	return wholeRecord(9, header, append(binary.LittleEndian.AppendUint64(nil, sequence), 0, 0, 0, 0))
}

func flipped(chunk []byte) []byte { return slices.Concat([]byte{^chunk[0]}, chunk[1:]) }

func diskWith(t *testing.T, files map[string][]byte) vfs.FS {
	fs := vfs.NewMem()
	for name, content := range files {
		if content == nil {
			continue
		}
		f, err := fs.Create(name, vfs.WriteCategoryUnspecified)
		must(t, err)
		_, err = f.Write(slices.Clone(content))
		must(t, err, f.Close())
	}
	return fs
}

// In each case, at most one finding proves a loss. A nil file is missing.
func TestEachFindingAlone(t *testing.T) {
	const intact, lostLog, refused = "intact", "a log has lost records", "refused"
	first, bad := batch(testLog, 21, 0), flipped(batch(testLog, 22, 0))
	synced := func(bytes uint64) []byte { return batch(testLog, 23, bytes) }
	marks := (&watermarks{manifest: watermark{5, uint64(len(edit(8)))}}).encode(nil)
	type files = map[string][]byte
	for name, c := range map[string]struct {
		changed files
		want    string
	}{
		"no fault":                          {nil, intact},
		"only watermarks":                   {files{manifestName: nil, logName: nil, WatermarksFile: marks}, refused},
		"a torn end of the MANIFEST":        {files{manifestName: slices.Concat(edit(8), flipped(edit(9)))}, intact},
		"a record behind a bad chunk":       {files{manifestName: slices.Concat(edit(8), flipped(edit(9)), edit(10))}, refused},
		"an earlier MANIFEST's contents":    {files{manifestName: edit(5)}, refused},
		"a gap after a confirmed MANIFEST":  {files{logName: nil, "000009.log": batch(9, 50, 0), WatermarksFile: marks}, lostLog},
		"one sync may precede a bad chunk":  {files{logName: slices.Concat(first, bad, synced(1), synced(2))}, intact},
		"two syncs behind a bad chunk":      {files{logName: slices.Concat(first, bad, synced(1), synced(2), synced(3))}, lostLog},
		"a count that covers the bad chunk": {files{logName: slices.Concat(first, bad, synced(uint64(len(first))+1))}, lostLog},
	} {
		all := files{manifestName: edit(8), logName: first}
		maps.Copy(all, c.changed)
		losses, err := Check(diskWith(t, all), "", &pebble.DBDesc{Exists: all[manifestName] != nil, ManifestFilename: manifestName})
		got := intact
		if errors.Is(err, storage.ErrCorrupt) {
			got = refused
		} else if must(t, err); len(losses) > 0 {
			got = lostLog
		}
		if got != c.want {
			t.Errorf("%s: %s (%v, %v), want %s", name, got, losses, err, c.want)
		}
	}
}

// failingDisk has files that end with a read error, and whose first sync fails.
type failingDisk struct{ vfs.FS }

type failingFile struct {
	vfs.File
	syncs int
}

func (d failingDisk) Open(name string, options ...vfs.OpenOption) (vfs.File, error) {
	f, err := d.FS.Open(name, options...)
	return &failingFile{File: f}, err
}

func (d failingDisk) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := d.FS.Create(name, category)
	return &failingFile{File: f}, err
}

func (f *failingFile) Read(b []byte) (int, error) {
	n, err := f.File.Read(b)
	if errors.Is(err, io.EOF) {
		err = errDisk
	}
	return n, err
}

func (f *failingFile) Sync() error {
	f.syncs++
	if f.syncs == 1 {
		return errDisk
	}
	return f.File.Sync()
}

func TestReadErrorIsNotTheEndOfTheManifest(t *testing.T) {
	disk := failingDisk{diskWith(t, map[string][]byte{manifestName: edit(8)})}
	if _, err := Check(disk, "", &pebble.DBDesc{Exists: true, ManifestFilename: manifestName}); !errors.Is(err, errDisk) {
		t.Errorf("the check ends with %v", err)
	}
}

// beginFile creates a file through a Recorder, and writes a record to it.
func beginFile(t *testing.T, disk vfs.FS, name string) (*Recorder, vfs.File) {
	r := NewRecorder(disk, "", func(error) {})
	f, err := r.Create(name, vfs.WriteCategoryUnspecified)
	must(t, err)
	_, err = f.Write(edit(8))
	must(t, err)
	return r, f
}

func TestNewManifestOutlastsAPowerLoss(t *testing.T) {
	disk := vfs.NewCrashableMem()
	_, f := beginFile(t, disk, manifestName)
	must(t, f.Sync())
	_, err := disk.CrashClone(vfs.CrashCloneCfg{}).Stat(manifestName)
	must(t, err)
}

// An earlier watermark would make the marker look outdated after a crash.
func TestManifestHasNoWatermarkBeforeTheMarkerNamesIt(t *testing.T) {
	disk := vfs.NewMem()
	r, f := beginFile(t, disk, manifestName)
	must(t, f.Sync())
	if got := readWatermarks(disk, "").manifest; got != (watermark{}) {
		t.Errorf("the watermark is %v before the marker has moved", got)
	}
	r.ManifestCreated(pebble.ManifestCreateInfo{})
	if got := readWatermarks(disk, "").manifest; got != (watermark{5, uint64(len(edit(8)))}) {
		t.Errorf("the watermark is %v", got)
	}
}

// A compaction syncs only the MANIFEST. The process may crash before it syncs a log again.
func TestLostLastRecordOfTheManifestIsRefusedAfterACrash(t *testing.T) {
	disk := vfs.NewMem()
	r, f := beginFile(t, disk, manifestName)
	must(t, f.Sync())
	r.ManifestCreated(pebble.ManifestCreateInfo{})
	_, err := f.Write(edit(9))
	must(t, err)
	must(t, f.Sync())

	_, truncated := beginFile(t, disk, manifestName)
	must(t, truncated.Close())
	if _, err := Check(disk, "", &pebble.DBDesc{Exists: true, ManifestFilename: manifestName}); !errors.Is(err, storage.ErrCorrupt) {
		t.Errorf("the check ends with %v", err)
	}
}

func TestFailedSyncEndsTheWatermarksOfItsFile(t *testing.T) {
	disk := vfs.NewMem()
	_, f := beginFile(t, failingDisk{disk}, logName)
	if err := f.Sync(); !errors.Is(err, errDisk) {
		t.Fatalf("the first sync ends with %v", err)
	}
	must(t, f.Sync())
	if got := readWatermarks(disk, ""); got != (watermarks{}) {
		t.Errorf("the watermark is %v", got.logs[0])
	}
}

// The watermark may lag, so the bad chunk may be the lost record of a flush.
func TestGapAfterABadEndOfTheManifestIsRefused(t *testing.T) {
	disk := diskWith(t, map[string][]byte{
		manifestName:   slices.Concat(edit(8), flipped(edit(9))),
		"000009.log":   batch(9, 50, 0),
		WatermarksFile: (&watermarks{manifest: watermark{5, uint64(len(edit(8)))}}).encode(nil),
	})
	if _, err := Check(disk, "", &pebble.DBDesc{Exists: true, ManifestFilename: manifestName}); !errors.Is(err, storage.ErrCorrupt) {
		t.Errorf("the check ends with %v", err)
	}
}

// fullDisk has logs that take no writes.
type fullDisk struct{ vfs.FS }

type unwritableFile struct{ vfs.File }

func (d fullDisk) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := d.FS.Create(name, category)
	return unwritableFile{f}, err
}

func (unwritableFile) Write([]byte) (int, error) { return 1, errDisk }

// Such a watermark would make the next start report a loss that has not happened.
func TestWhatLeavesNoWatermark(t *testing.T) {
	for name, write := range map[string]func(vfs.FS){
		"a MANIFEST that the marker could not name": func(disk vfs.FS) {
			r, f := beginFile(t, disk, manifestName)
			must(t, f.Sync())
			r.ManifestCreated(pebble.ManifestCreateInfo{Err: errDisk})
		},
		"a log of a checkpoint": func(disk vfs.FS) {
			must(t, disk.MkdirAll("checkpoint", 0o700))
			_, f := beginFile(t, disk, disk.PathJoin("checkpoint", logName))
			must(t, f.Sync())
		},
		"a sync after a failed write": func(disk vfs.FS) {
			f, err := NewRecorder(fullDisk{disk}, "", func(error) {}).Create(logName, vfs.WriteCategoryUnspecified)
			must(t, err)
			_, _ = f.Write(edit(8))
			must(t, f.Sync())
		},
	} {
		disk := vfs.NewMem()
		write(disk)
		if got := readWatermarks(disk, ""); got != (watermarks{}) {
			t.Errorf("%s: the watermarks are %v and %v", name, got.manifest, got.logs[0])
		}
	}
}

func TestWatermarksOfACleanStopOutlastAPowerLoss(t *testing.T) {
	disk := vfs.NewCrashableMem()
	r, f := beginFile(t, disk, logName)
	must(t, f.Sync(), r.syncDir())
	r.Close()
	if got := readWatermarks(disk.CrashClone(vfs.CrashCloneCfg{}), "").logs[0]; got != (watermark{testLog, uint64(len(edit(8)))}) {
		t.Errorf("the watermark is %v", got)
	}
}

func TestWatermarksOfALaterFormatCountAsNone(t *testing.T) {
	file := (&watermarks{manifest: watermark{5, 1}}).encode(nil)
	body := file[:len(file)-crc32.Size]
	body[0]++
	disk := diskWith(t, map[string][]byte{WatermarksFile: binary.LittleEndian.AppendUint32(body, checksum(body))})
	if got := readWatermarks(disk, ""); got != (watermarks{}) {
		t.Errorf("the watermark is %v", got.manifest)
	}
}
