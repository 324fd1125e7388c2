package vault

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"path"
	"time"

	"filippo.io/age"
)

// partWriter splits a backup into parts, and stores each as an encrypted object. After each part it
// stores a draft (a partial manifest), from which a later attempt can resume.
type partWriter struct {
	ctx   context.Context
	vault *Vault
	draft *Manifest
	pace  ThrottleFunc
	// hasReadBack is true once an object stored by this writer has been read back successfully.
	hasReadBack bool
	// drafts counts the partial manifests stored so far. lastDraft is the name of the latest.
	drafts    int
	lastDraft string

	// The state of the part being built. w.plain encrypts into w.sealed, and is nil between parts.
	// w.used counts the plaintext bytes, up to w.size, and w.opened is when the part was started.
	plain  io.WriteCloser
	sealed bytes.Buffer
	used   int64
	size   int64
	opened time.Time
}

func (w *partWriter) Write(p []byte) (written int, err error) {
	for len(p) > 0 {
		if w.plain == nil {
			w.size = w.vault.nextPartBytes(w.draft)
			w.resetBuffer()
			w.plain, err = age.Encrypt(&w.sealed, w.vault.keys[0].Recipient())
			if err != nil {
				return written, err
			}
			w.used = 0
			w.opened = time.Now()
		}
		n, err := w.plain.Write(p[:min(int64(len(p)), w.size-w.used)])
		p = p[n:]
		written += n
		w.used += int64(n)
		if err == nil && w.used == w.size {
			err = w.flush()
		}
		if err != nil {
			return written, err
		}
	}
	return written, nil
}

// resetBuffer empties w.sealed, and gives it room for a part of w.size with its encryption overhead.
// Growing the old buffer would double it, beyond the part's share of the memory.
func (w *partWriter) resetBuffer() {
	w.sealed.Reset()
	if needed := int(w.size + w.size/1024 + 1024); w.sealed.Cap() < needed {
		w.sealed = *bytes.NewBuffer(make([]byte, 0, needed))
	}
}

// flush stores the part being built, if any, and then the updated draft manifest.
func (w *partWriter) flush() error {
	if w.plain != nil {
		if err := w.plain.Close(); err != nil {
			return err
		}
		p := partRef{
			Name:   fmt.Sprintf("%s-%06d.age", w.draft.Name, len(w.draft.Parts)+1),
			Size:   int64(w.sealed.Len()),
			SHA256: w.vault.checksum(w.sealed.Bytes()),
			Used:   w.used,
		}
		if err := w.put(p); err != nil {
			return err
		}
		w.draft.Parts = append(w.draft.Parts, p)
		w.plain = nil
	}
	return w.putDraft()
}

// putDraft stores the draft (the partial manifest) under a new name, because a bucket may forbid
// overwriting. The first draft is kept until the backup ends. It reserves the backup's number, even
// for older releases that don't recognise the names of later drafts.
func (w *partWriter) putDraft() error {
	name := w.draft.Name
	if w.drafts > 0 {
		name = fmt.Sprintf("%s-%06d", name, w.drafts)
	}
	if err := w.vault.putManifest(w.ctx, draftsFolder, name, w.draft); err != nil {
		return err
	}
	if w.drafts > 1 {
		w.deleteDraft(w.lastDraft)
	}
	w.drafts++
	w.lastDraft = name
	return nil
}

// deleteDraft tries to delete the named partial manifest. If the store refuses, Prune later deletes
// it with the backup's other objects.
func (w *partWriter) deleteDraft(name string) {
	_ = w.vault.store.Delete(w.ctx, path.Join(w.draft.Cluster, draftsFolder, name))
}

// put stores part p. If p is this writer's first part, put also reads it back, to fail early:
// otherwise every retry would upload a whole backup to a store that can't be read.
func (w *partWriter) put(p partRef) error {
	v, name := w.vault, path.Join(w.draft.Cluster, partsFolder, p.Name)
	if err := v.put(w.ctx, name, w.sealed.Bytes()); err != nil || w.hasReadBack {
		return err
	}
	err := v.readBack(w.ctx, &Manifest{Cluster: w.draft.Cluster, KeyID: w.draft.KeyID, Parts: []partRef{p}}, w.pace)
	if err != nil {
		_ = v.store.Delete(w.ctx, name) // on failure, Prune deletes it after the next good backup
		return err
	}
	w.hasReadBack = true
	return nil
}

// flushIfOlder stores the open part if it has been open for at least the given time.
func (w *partWriter) flushIfOlder(than time.Duration) error {
	if w.plain == nil || time.Since(w.opened) < than {
		return nil
	}
	return w.flush()
}
