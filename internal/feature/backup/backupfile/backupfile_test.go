package backupfile

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

var sampleHeader = Header{
	ID: "A", Number: 1, Started: time.Unix(1_800_000_000, 0).UTC(), Cluster: "c", Partitions: 3,
	BucketTypes: BucketTypes{{Name: "t", N: 3}}, Settings: map[string]string{"siblings_max": "7"}, Accounts: []byte("{}"), AccountsOn: true,
}

var sampleKey = &ringdv1.Key{BucketType: "t", Bucket: []byte("b"), Key: []byte("\xff")}

// sampleRecords has one record for each section.
var sampleRecords = []*ringdv1.Record{
	{Key: sampleKey, Siblings: []*ringdv1.Sibling{{Value: []byte("v"), ContentType: "a/b", Metadata: map[string]string{"m": "n"}, ExpiryUnixMs: 5}, {}}},
	{Key: sampleKey, Partition: 1, ExpiryUnixMs: new(int64(6)), Sketch: []byte("s"), Entry: &ringdv1.Entry{
		Fields: []*ringdv1.Field{{Kind: ringdv1.DataKind_DATA_KIND_COUNTER, Name: []byte("f")}}, Value: &ringdv1.Entry_Counter{Counter: -1},
	}},
	{Key: sampleKey, Partition: 2, Deleted: true},
}

func check(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// complete writes the sections that w lacks, each with a checkpoint.
func complete(t *testing.T, w *Writer) {
	for _, r := range sampleRecords[w.Totals().Sections:] {
		check(t, w.Add(r), w.EndSection(time.Unix(int64(r.Partition), 0)))
	}
	check(t, w.End(time.Time{}))
}

func sample(t *testing.T, h Header) []byte {
	var b bytes.Buffer
	w, err := NewWriter(&b, h)
	check(t, err)
	complete(t, w)
	return b.Bytes()
}

func verify(t *testing.T, s *Sources, path string) error {
	defer s.Close()
	if err := s.Open(t.Context(), path); err != nil {
		return err
	}
	err := s.Verify(t.Context())
	for _, f := range s.Faults {
		err = errors.Join(err, f.Err)
	}
	return err
}

func verifyBytes(t *testing.T, b []byte) error {
	return verify(t, &Sources{Stdin: bytes.NewReader(b), Stream: true}, "-")
}

// The golden file must stay readable for ever. The writer's bytes are not compared with it, because a release of Go
// may compress differently.
func TestGoldenBytesAndNewOnesAreRead(t *testing.T) {
	text, err := os.ReadFile("testdata/backup-v1.hex")
	check(t, err)
	golden, err := hex.DecodeString(strings.Join(strings.Fields(string(text)), ""))
	check(t, err)
	for _, b := range [][]byte{golden, sample(t, sampleHeader)} {
		s := &Sources{Stdin: bytes.NewReader(b)}
		t.Cleanup(s.Close)
		check(t, s.Open(t.Context(), "-"))
		if got, want := fmt.Sprint(s.Backups[0].Header, s.Backups[0].Totals), fmt.Sprint(sampleHeader, Totals{3, 2, 2, 1}); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
		m, err := Chain(s.Backups).Merge()
		check(t, err)
		for _, want := range append(slices.Clone(sampleRecords), nil) {
			if got, err := m.Next(); err != nil || !proto.Equal(got, want) {
				t.Errorf("got %v, %v; want %v", got, err, want)
			}
		}
	}
}

func TestEveryCutAndEveryChangedByteIsNamed(t *testing.T) {
	whole := sample(t, sampleHeader)
	for i := range whole {
		if err := verifyBytes(t, whole[:i]); !errors.Is(err, ErrTruncated) {
			t.Fatalf("cut after %d bytes: %v", i, err)
		}
		changed := bytes.Clone(whole)
		changed[i] ^= 1
		if err := verifyBytes(t, changed); err == nil || i >= len(magic) && !errors.Is(err, ErrCorrupt) {
			t.Fatalf("byte %d changed: %v", i, err)
		}
	}
}

func TestOtherFaultsAreNamed(t *testing.T) {
	whole := sample(t, sampleHeader)
	r, err := newReader(bytes.NewReader(whole))
	check(t, err)
	frameBegins := r.at.offset
	check(t, r.advance())
	for want, b := range map[string][]byte{
		"don't match their checksum": slices.Concat(whole[:frameBegins], whole[r.at.offset:]),
		"converted like a text":      bytes.ReplaceAll(whole, []byte("\n"), []byte("\r\n")),
		"needs a newer ringctl":      bytes.Replace(whole, []byte("01"), []byte("02"), 1),
		"a pipe of its own":          slices.Concat(whole, whole),
	} {
		if err := verifyBytes(t, b); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestResumeAfterAnyCut(t *testing.T) {
	whole := sample(t, sampleHeader)
	d, err := OpenDir(t.TempDir())
	check(t, err)
	defer d.Close()
	resumedAt := make(map[int]bool)
	for n := len(whole); n >= 0; n -= 7 {
		// A power failure may leave zeros at the end of a file.
		check(t, os.WriteFile(d.unfinished(), slices.Concat(whole[:n], make([]byte, n%2*2000)), 0o600))
		w, err := d.Resume()
		if check(t, err); w == nil {
			w, err = d.Begin(sampleHeader)
			check(t, err)
		}
		resumedAt[w.Totals().Sections] = true
		complete(t, w)
		d.closeFile()
		if got, err := os.ReadFile(d.unfinished()); !bytes.Equal(got, whole) {
			t.Fatalf("resumed after %d bytes: the backup differs (%v)", n, err)
		}
	}
	if len(resumedAt) != len(sampleRecords)+1 {
		t.Errorf("resumed only after these sections: %v", resumedAt)
	}
}

func TestDirIsPrivateAndLocked(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "new", "backups")
	d, err := OpenDir(dir)
	check(t, err)
	defer d.Close()
	if _, err := OpenDir(dir); !errors.Is(err, errLocked) {
		t.Errorf("a second writer: %v", err)
	}
	w, err := d.Begin(sampleHeader)
	check(t, err)
	complete(t, w)
	file, err := d.Commit(sampleHeader)
	check(t, err)
	for _, path := range []string{dir, file} {
		info, err := os.Stat(path)
		if check(t, err); info.Mode()&0o077 != 0 && runtime.GOOS != "windows" {
			t.Errorf("%s has the mode %v", path, info.Mode())
		}
	}
}

func TestDamageSpoilsOnlyTheBackupsThatNeedIt(t *testing.T) {
	dir := t.TempDir()
	for i, base := range []string{"", "1", "2", "", "4"} {
		h := sampleHeader
		h.Number, h.ID, h.Base = i+1, fmt.Sprint(i+1), base
		check(t, os.WriteFile(filepath.Join(dir, fileName(h)), sample(t, h), 0o600))
	}
	second := filepath.Join(dir, "000002-changes.ringbackup")
	check(t, verify(t, &Sources{All: true}, dir), os.Truncate(second, 100))
	s := &Sources{All: true}
	check(t, verify(t, new(Sources), dir), s.Open(t.Context(), dir))
	defer s.Close()
	for number, want := range map[int]error{0: nil, 1: nil, 3: ErrTruncated, 4: nil, 5: nil} {
		if _, err := merged(s, number); !errors.Is(err, want) {
			t.Errorf("number %d: %v, want %v", number, err, want)
		}
	}
	if len(s.Faults) != 1 || s.Faults[0].Number != 2 || !errors.Is(s.Faults[0].Err, ErrTruncated) {
		t.Errorf("the faults are %v", s.Faults)
	}
	s.Close()
	check(t, os.Remove(second))
	if err := verify(t, &Sources{All: true}, dir); err == nil || !strings.Contains(err.Error(), "backup 2, which is missing") {
		t.Errorf("without the second backup: %v", err)
	}
}

func TestOpenReadsOnlyTheHeaderAndTheEnd(t *testing.T) {
	var b bytes.Buffer
	ended := time.Unix(1_800_000_001, 5).UTC()
	w, err := NewWriter(&b, sampleHeader)
	check(t, err)
	headerBytes, file := w.Size(), filepath.Join(t.TempDir(), "backup")
	check(t, w.Add(sampleRecords[0]), w.End(ended), os.WriteFile(file, b.Bytes(), 0o600))
	s := new(Sources)
	defer s.Close()
	check(t, s.Open(t.Context(), file))
	if got := s.Backups[0]; !got.Ended.Equal(ended) || got.Totals != w.Totals() || got.Size != w.Size() || s.BytesRead.Load() != headerBytes {
		t.Errorf("got %+v after reading %d bytes", got, s.BytesRead.Load())
	}
}
