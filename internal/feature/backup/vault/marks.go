package vault

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/ringd/ringd/internal/feature/backup/objects"
)

// marksFolder holds a marker object, a mark, for each encryption key with which backups may be
// written here. A mark's name is the key's id, followed by a hyphen and random letters if the mark
// was renewed.
const marksFolder = "ringd-keys"

// ErrNotMarked means that a backup location was not initialized for the encryption key in use.
// Either the location or the key may be wrong.
var ErrNotMarked = errors.New(`"ringctl backup init" must first prepare the location for this encryption key`)

func keyIDOf(mark objects.Entry) string {
	id, _, _ := strings.Cut(mark.Name, "-")
	return id
}

func (v *Vault) isOwnMark(mark objects.Entry) bool { return keyIDOf(mark) == v.keys[0].id }

// IsMarked reports whether store has been initialized for backups with any encryption key.
func IsMarked(ctx context.Context, store objects.Store) (bool, error) {
	marks, err := store.List(ctx, marksFolder)
	return len(marks) > 0, err
}

// Mark prepares the location for backups, by storing a marker object for the first key in the key
// file. It is safe to call again. It returns the number of keys that have markers there but are
// missing from the key file.
func (v *Vault) Mark(ctx context.Context) (int, error) {
	marks, err := v.store.List(ctx, marksFolder)
	if err != nil {
		return 0, err
	}
	unknown := make(map[string]bool)
	for _, m := range marks {
		if _, ok := v.keyOf(keyIDOf(m)); !ok {
			unknown[keyIDOf(m)] = true
		}
	}
	name, text := v.newMark(marks)
	if err := v.store.Put(ctx, name, text); err != nil {
		return 0, err
	}
	_, err = v.store.Read(ctx, name, 0, text) // backups also need read access
	return len(unknown), err
}

// newMark returns the name and content of a marker object for the current encryption key. The name
// differs from those of the given markers.
func (v *Vault) newMark(present []objects.Entry) (name string, text []byte) {
	name = v.keys[0].id
	if slices.ContainsFunc(present, func(m objects.Entry) bool { return m.Name == name }) {
		name += "-" + rand.Text()[:10]
	}
	return path.Join(marksFolder, name), []byte("ringd may write backups here with the key that has this id.\n")
}

// renewMark stores a fresh copy of the marker object that allows backups with the current
// encryption key, and deletes the copies from earlier calls. Each full backup calls it, so that an
// S3 lifecycle rule that expires old objects leaves a marker as long as it leaves the newest
// backups.
func (v *Vault) renewMark(ctx context.Context) error {
	marks, err := v.store.List(ctx, marksFolder)
	if err != nil {
		return err
	}
	name, text := v.newMark(marks)
	if err := v.put(ctx, name, text); err != nil {
		return err
	}
	renewals := slices.DeleteFunc(marks, func(m objects.Entry) bool {
		return !strings.HasPrefix(m.Name, v.keys[0].id+"-")
	})
	slices.SortFunc(renewals, func(a, b objects.Entry) int { return a.Stored.Compare(b.Stored) })
	for _, m := range renewals {
		if err := v.store.Delete(ctx, path.Join(marksFolder, m.Name)); err != nil {
			break // the bucket may lock recent objects, and the next renewal retries
		}
	}
	return nil
}

// CheckMark returns ErrNotMarked unless [Vault.Mark] has prepared the location for the current
// encryption key. This keeps a member from filling its own disk under an unmounted directory, and
// from writing backups with a key that the operator does not have.
func (v *Vault) CheckMark(ctx context.Context) error {
	marks, err := v.store.List(ctx, marksFolder)
	switch {
	case err != nil:
		return err
	case len(marks) == 0:
		return fmt.Errorf("%s is not a backup location, or is not mounted: %w", v, ErrNotMarked)
	case !slices.ContainsFunc(marks, v.isOwnMark):
		return fmt.Errorf("%s is prepared for another key than the first in %s: if the key was changed, use the new key file. Otherwise, %w",
			v, v.keyFile, ErrNotMarked)
	}
	return nil
}
