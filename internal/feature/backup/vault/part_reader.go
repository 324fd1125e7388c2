package vault

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"hash"
	"io"
	"path"

	"filippo.io/age"

	"github.com/ringd/ringd/internal/feature/backup/backupfile"
)

// Parts (stored objects) are downloaded in chunks, so no connection stays open while a slow reader
// waits. A reader begins with small chunks, because some callers only want the header.
const (
	chunkBytesMin = 128 << 10
	// chunksBytesMax is the total size of the download buffers for reading one chain of backups. It is
	// divided among the backups, but each gets at least chunkBytesMin. A full backup in piecesFormat
	// does not share: it gets this much for itself.
	chunksBytesMax = 1 << 20
)

// ThrottleFunc is a callback that receives the size of each read. It may block to throttle the work, and an
// error from it aborts the work. It may be nil.
type ThrottleFunc func(ctx context.Context, bytes int) error

func (p ThrottleFunc) after(ctx context.Context, bytes int) error {
	if p == nil {
		return nil
	}
	return p(ctx, bytes)
}

// partReader reads the parts (stored objects) of a backup as one stream. Only holders of the key
// can have written the bytes that it returns. It checks a part's hash before it returns the part's
// last bytes.
type partReader struct {
	key    encryptionKey
	rest   []partRef // the parts that are not opened yet
	source partDownloader
	plain  io.Reader // decrypts r.source
	left   int64     // bytes still to be read from r.plain
}

// newPartReader returns a reader of m. readers is the number of backups that are read together, and
// share the buffers.
func (v *Vault) newPartReader(ctx context.Context, m *Manifest, readers int, pace ThrottleFunc) io.Reader {
	return v.newExtentReader(ctx, m, m.Parts, readers, pace)
}

// newExtentReader is like newPartReader, but reads only the given byte ranges of backup m.
func (v *Vault) newExtentReader(
	ctx context.Context, m *Manifest, extents []partRef, readers int, pace ThrottleFunc,
) *partReader {
	k, _ := v.keyOf(m.KeyID) // readManifest has checked that the key exists
	return &partReader{key: k, rest: extents, source: v.newDownload(ctx, m.Cluster, readers, pace)}
}

// readBack verifies a new backup by reading and decrypting all its objects.
func (v *Vault) readBack(ctx context.Context, m *Manifest, pace ThrottleFunc) error {
	if _, err := io.Copy(io.Discard, v.newPartReader(ctx, m, 1, pace)); err != nil {
		return fmt.Errorf("reading the new backup back: %w", err)
	}
	return nil
}

func (r *partReader) Read(p []byte) (n int, err error) {
	if r.left == 0 {
		if len(r.rest) == 0 {
			return 0, io.EOF
		}
		r.source.begin(r.rest[0])
		r.plain, err = age.Decrypt(&r.source, r.key.X25519Identity)
		if err != nil {
			return 0, r.source.explain("can't be decrypted")
		}
		r.left, r.rest = r.rest[0].Used, r.rest[1:]
	}
	if n, err = io.ReadFull(r.plain, p[:min(int64(len(p)), r.left)]); err != nil {
		return 0, r.source.explain("can't be decrypted")
	}
	r.left -= int64(n)
	if r.left == 0 {
		if err := r.source.finish(); err != nil {
			return 0, err
		}
	}
	return n, nil
}

// partDownloader downloads a backup's stored objects one at a time, without decrypting them.
type partDownloader struct {
	ctx           context.Context
	vault         *Vault
	folder        string
	pace          ThrottleFunc
	chunkBytesMax int64
	cache         partCache // may be nil

	part   partRef
	offset int64     // where the next chunk starts
	hash   hash.Hash // the hash of the bytes before d.offset
	chunk  []byte
	unread []byte // the unread suffix of d.chunk
	err    error  // why the part can't be downloaded
}

func (v *Vault) newDownload(ctx context.Context, cluster string, readers int, pace ThrottleFunc) partDownloader {
	return partDownloader{
		ctx: ctx, vault: v, folder: path.Join(cluster, partsFolder), pace: pace, hash: sha256.New(),
		chunkBytesMax: max(chunkBytesMin, chunksBytesMax/int64(readers)),
	}
}

// finish reads the rest of the part, and checks its hash.
func (d *partDownloader) finish() error {
	if _, err := io.Copy(io.Discard, d); err != nil || hex.EncodeToString(d.hash.Sum(nil)) != d.part.SHA256 {
		return d.explain("does not match its checksum")
	}
	return nil
}

func (d *partDownloader) begin(p partRef) {
	d.part = p
	d.offset = 0
	d.unread = nil
	d.hash.Reset()
}

func (d *partDownloader) Read(p []byte) (int, error) {
	if len(d.unread) == 0 && d.err == nil {
		if d.offset == d.part.Size {
			return 0, io.EOF
		}
		d.err = d.fetch()
	}
	if d.err != nil {
		return 0, d.err
	}
	d.vault.yielder.Yield()
	n := copy(p, d.unread)
	d.unread = d.unread[n:]
	return n, nil
}

func (d *partDownloader) fetch() error {
	size := min(max(chunkBytesMin, 2*int64(len(d.chunk))), d.chunkBytesMax, d.part.Size-d.offset)
	if size > int64(len(d.chunk)) {
		d.chunk = make([]byte, size)
	}
	n, err := d.readAt(d.chunk[:size], d.part.Offset+d.offset)
	if err != nil {
		return err
	}
	if int64(n) < size {
		return d.corruptionError("is cut off")
	}
	d.unread, d.offset = d.chunk[:n], d.offset+size
	_ = d.vault.yielder.Write(d.hash, d.unread) // a hash never fails
	return d.pace.after(d.ctx, n)
}

func (d *partDownloader) readAt(p []byte, offset int64) (int, error) {
	cached := d.cache[d.part.Name]
	if cached == nil {
		return d.vault.read(d.ctx, path.Join(d.folder, d.part.Name), offset, p)
	}
	content, err := cached()
	return copy(p, content[min(offset, int64(len(content))):]), cmp.Or(err, d.ctx.Err())
}

// explain returns d.err if the download has failed, and otherwise a corruption error with the given
// description.
func (d *partDownloader) explain(how string) error {
	if d.err != nil {
		return d.err
	}
	return d.corruptionError(how)
}

func (d *partDownloader) corruptionError(how string) error {
	return fmt.Errorf("%w: %s/%s/%s %s", backupfile.ErrCorrupt, d.vault, d.folder, d.part.Name, how)
}
