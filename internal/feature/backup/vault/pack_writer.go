package vault

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"path"

	"filippo.io/age"
)

// packWriter packs any number of streams into parts (stored objects). It encrypts each stream
// separately, so that each can be read on its own. It verifies each part by reading it back.
type packWriter struct {
	ctx     context.Context
	vault   *Vault
	cluster string
	// prefix is the common prefix of the objects' names. It is random, so that a retry overwrites
	// nothing.
	prefix string
	pace   ThrottleFunc

	parts  []partRef    // the parts stored so far
	sealed bytes.Buffer // the encrypted bytes of the part being built
	// extents lists the byte ranges that hold the current stream. w.plain, if not nil, encrypts into
	// the last range.
	extents []partRef
	plain   io.WriteCloser
	// err is the first error. The writer does nothing after it.
	err error
}

func (v *Vault) newPackWriter(ctx context.Context, cluster, run string, pace ThrottleFunc) *packWriter {
	return &packWriter{ctx: ctx, vault: v, cluster: cluster, prefix: run + "-" + rand.Text()[:10], pace: pace}
}

func (w *packWriter) openName() string { return fmt.Sprintf("%s-%06d.age", w.prefix, len(w.parts)+1) }

// Write appends p to the current stream.
func (w *packWriter) Write(p []byte) (written int, _ error) {
	for len(p) > 0 && w.err == nil {
		if w.plain == nil {
			w.beginExtent()
			continue
		}
		extent := &w.extents[len(w.extents)-1]
		free := w.vault.partBytes - extent.Offset - extent.Used
		n := int(min(int64(len(p)), free))
		w.reserve()
		w.err = w.vault.yielder.Write(w.plain, p[:n])
		extent.Used += int64(n)
		written += n
		p = p[n:]
		if int64(n) == free {
			w.endExtent()
		}
	}
	return written, w.err
}

// reserve grows w.sealed to its final size, including the encryption overhead, once it is 1/16
// full. Otherwise the buffer would double its capacity when almost complete.
func (w *packWriter) reserve() {
	full := int(w.vault.partBytes + w.vault.partBytes/1024 + 1024)
	if n := w.sealed.Len(); n > full/16 && n < full {
		w.sealed.Grow(full - n)
	}
}

func (w *packWriter) beginExtent() {
	if int64(w.sealed.Len()) >= w.vault.partBytes && w.flush() != nil {
		return
	}
	w.extents = append(w.extents, partRef{Name: w.openName(), Offset: int64(w.sealed.Len())})
	w.plain, w.err = age.Encrypt(&w.sealed, w.vault.keys[0].Recipient())
}

func (w *packWriter) endExtent() {
	if w.plain == nil || w.err != nil {
		return
	}
	w.err = w.plain.Close()
	w.plain = nil
	extent := &w.extents[len(w.extents)-1]
	content := w.sealed.Bytes()[extent.Offset:]
	extent.Size = int64(len(content))
	extent.SHA256 = w.vault.checksum(content)
}

// endStream ends the current stream, and returns the byte ranges that hold it. They can be read
// once w.flush has succeeded.
func (w *packWriter) endStream() []partRef {
	w.endExtent()
	extents := w.extents
	w.extents = nil
	return extents
}

// flush stores the buffered bytes as a new object, and verifies it. The caller must first have
// called endExtent or endStream.
func (w *packWriter) flush() error {
	if w.sealed.Len() == 0 || w.err != nil {
		return w.err
	}
	p := partRef{Name: w.openName(), Size: int64(w.sealed.Len()), SHA256: w.vault.checksum(w.sealed.Bytes())}
	name := path.Join(w.cluster, partsFolder, p.Name)
	w.err = w.vault.put(w.ctx, name, w.sealed.Bytes())
	if w.err != nil {
		return w.err
	}
	if err := w.vault.verifyParts(w.ctx, w.cluster, []partRef{p}, w.pace); err != nil {
		_ = w.vault.store.Delete(w.ctx, name) // on failure, Prune deletes it later
		w.err = fmt.Errorf("reading the new backup back: %w", err)
		return w.err
	}
	w.parts = append(w.parts, p)
	w.sealed.Reset()
	return nil
}

func (v *Vault) checksum(content []byte) string {
	hash := sha256.New()
	_ = v.yielder.Write(hash, content) // a hash never fails
	return hex.EncodeToString(hash.Sum(nil))
}
