// Package remains finds texts in the files of a store or a member, whether they are still in use or not.
// It decodes the files, because a search of their bytes would miss what is compressed or encoded.
package remains

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strconv"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/objstorage"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/sstable/blob"
	"github.com/cockroachdb/pebble/v2/sstable/block"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// Find returns the paths of the files below dir that have each of the texts. It omits the texts that no
// file has. A text must be so distinctive that neither of its halves occurs elsewhere.
func Find(t testing.TB, disk vfs.FS, dir string, texts ...string) map[string][]string {
	t.Helper()
	found := make(map[string][]string)
	err := walk(disk, dir, func(name string, stored []byte) {
		// A file that is being written can't be decoded yet. It has only what other files have.
		decoded, _ := decode(name, stored)
		for _, text := range texts {
			if has(stored, text) || has(decoded, text) {
				found[text] = append(found[text], name)
			}
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

// has reports whether b has half of the text, also in base64 or hex. A log may split a text in two.
func has(b []byte, text string) bool {
	for _, half := range []string{text[:len(text)/2], text[len(text)/2:]} {
		forms := []string{half, hex.EncodeToString([]byte(half))}
		for skipped := range 3 {
			whole := half[skipped : len(half)-(len(half)-skipped)%3]
			forms = append(forms, base64.StdEncoding.EncodeToString([]byte(whole)))
		}
		if slices.ContainsFunc(forms, func(form string) bool { return bytes.Contains(b, []byte(form)) }) {
			return true
		}
	}
	return false
}

// walk calls visit for each file at or below name. It skips the files that are removed meanwhile.
func walk(disk vfs.FS, name string, visit func(name string, stored []byte)) (err error) {
	defer func() {
		if errors.Is(err, fs.ErrNotExist) {
			err = nil
		}
	}()
	info, err := disk.Stat(name)
	if err != nil {
		return err
	}
	if info.IsDir() {
		names, err := disk.List(name)
		for _, child := range names {
			err = errors.Join(err, walk(disk, disk.PathJoin(name, child), visit))
		}
		return err
	}
	if info.Size() == 0 {
		return nil
	}
	f, err := disk.Open(name)
	if err != nil {
		return err
	}
	var stored bytes.Buffer
	_, err = stored.ReadFrom(f)
	visit(name, stored.Bytes())
	return errors.Join(err, f.Close())
}

func decode(name string, stored []byte) ([]byte, error) {
	switch path.Ext(name) {
	case ".sst":
		return decodeTable(stored)
	case ".blob":
		return decodeBlobs(stored)
	}
	return nil, nil
}

// decodeTable returns all versions of a table's keys with their values, and the bounds of its ranges.
func decodeTable(stored []byte) (decoded []byte, _ error) {
	o := new(pebble.Options)
	o.EnsureDefaults()
	r, err := sstable.NewMemReader(stored, o.MakeReaderOptions())
	if err != nil {
		return nil, err
	}
	defer r.Close()
	deletions, err := r.NewRawRangeDelIter(context.Background(), sstable.NoFragmentTransforms, sstable.NoReadEnv)
	if err != nil {
		return nil, err
	}
	rangeKeys, err := r.NewRawRangeKeyIter(context.Background(), sstable.NoFragmentTransforms, sstable.NoReadEnv)
	if err != nil {
		return nil, err
	}
	for _, spans := range pair(deletions, rangeKeys) {
		if spans == nil {
			continue
		}
		for span, _ := spans.First(); span != nil; span, _ = spans.Next() {
			decoded = append(append(decoded, span.Start...), span.End...)
		}
		spans.Close()
	}
	it, err := r.NewIter(sstable.NoTransforms, nil, nil, sstable.DebugHandlesBlobContext)
	if err != nil {
		return nil, err
	}
	for kv := it.First(); kv != nil; kv = it.Next() {
		value, _, _ := kv.Value(nil)
		decoded = append(append(decoded, kv.K.UserKey...), value...)
	}
	return decoded, it.Close()
}

// pair makes a slice of a type that Pebble does not export.
func pair[T any](a, b T) []T { return []T{a, b} }

// blobBlock matches the line of a block in the layout of a blob file.
var blobBlock = regexp.MustCompile(`(?m)^block \d+: offset=(\d+) length=(\d+)$`)

// decodeBlobs returns all blocks of a blob file, decompressed.
func decodeBlobs(stored []byte) (decoded []byte, _ error) {
	file := new(objstorage.MemObj)
	if err := file.Write(bytes.Clone(stored)); err != nil {
		return nil, err
	}
	r, err := blob.NewFileReader(context.Background(), file, blob.FileReaderOptions{})
	if err != nil {
		return nil, err
	}
	defer r.Close()
	layout, err := r.Layout()
	if err != nil {
		return nil, err
	}
	for _, line := range blobBlock.FindAllStringSubmatch(layout, -1) {
		var h block.Handle
		h.Offset, _ = strconv.ParseUint(line[1], 10, 64)
		h.Length, _ = strconv.ParseUint(line[2], 10, 64)
		b, err := r.ReadValueBlock(context.Background(), block.NoReadEnv, nil, h)
		if err != nil {
			return decoded, fmt.Errorf("block at %d: %w", h.Offset, err)
		}
		decoded = append(decoded, b.BlockData()...)
		b.Release()
	}
	return decoded, nil
}
