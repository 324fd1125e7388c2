package keyset

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"
	"time"

	"github.com/ringd/ringd/internal/feature/redis/paged"
	"github.com/ringd/ringd/internal/feature/redis/value"
)

// restore writes the keys in s.Entries into the keyset. A StepAdd skips keys that exist. A
// StepReplace overwrites them, and deletes the other keys that the step covers.
func (r *Round) restore(s *Step) Result {
	g, names := r.keyset, slices.Clone(s.Names)
	for _, e := range s.Entries {
		names = append(names, e.Name)
	}
	isFlush := s.Kind == StepReplace && len(s.Names) == 0
	holder := g.holderOf(names...)
	if isFlush && len(g.Ledger.Intents) > 0 {
		holder = &g.Ledger.Intents[0]
	}
	if holder != nil {
		return r.draft.blockedBy(holder)
	}
	r.expire(names...)
	i := slices.IndexFunc(s.Entries, func(e Entry) bool { return e.IsPaged() || e.Type() == value.TypePartial })
	if i >= 0 {
		return Result{Outcome: r.restorePaged(s.Entries[i], s.Kind == StepReplace)}
	}
	if isFlush && g.shelf.IsPaged() {
		g.shelf = paged.Map{}
		g.isEdited = true
		g.isFlushed = true
		r.hasEffect = true
	}
	writes := slices.DeleteFunc(slices.Clone(s.Entries), g.hasSame)
	if s.Kind == StepReplace {
		writes = append(r.removals(s), writes...)
	}
	if len(writes) == 0 {
		return Result{Outcome: Equal}
	}
	if s.Kind == StepAdd {
		writes = slices.DeleteFunc(writes, func(e Entry) bool { return g.Entry(e.Name).HasValue() })
		if len(writes) == 0 {
			return Result{Outcome: Kept}
		}
	}
	if err := r.checkSizeLimits(writes); err != nil {
		return refusal(TooLarge, err)
	}
	for _, e := range writes {
		r.write(e)
	}
	return Result{}
}

// hasSame reports whether g has the key e, which has no pages, with the same expiry and value. A key whose
// pages can't be loaded differs, so that a restore can replace it.
func (g *Keyset) hasSame(e Entry) bool {
	present, err := g.withoutPages(g.Entry(e.Name))
	return err == nil && IsSameKey(e, present)
}

// removals returns the deletions of a StepReplace: one for each existing key that the step covers
// but has no entry for. They are in reverse order, because removing a keyset's last entry is
// cheapest.
func (r *Round) removals(s *Step) (writes []Entry) {
	names := s.Names
	if len(names) == 0 {
		names = r.keyset.Names()
	}
	for _, name := range slices.Backward(names) {
		if _, isBrought := search(s.Entries, name); !isBrought && r.keyset.Entry(name).HasValue() {
			writes = append(writes, Entry{Name: name})
		}
	}
	return writes
}

// Names returns the sorted names of all keys in the keyset, including expired ones.
func (g *Keyset) Names() (names []string) {
	for e := range g.all() {
		if e.HasValue() {
			names = append(names, e.Name)
		}
	}
	slices.Sort(names)
	return names
}

// IsSameKey reports whether two entries have the same name, expiry and stored value.
func IsSameKey(a, b Entry) bool {
	return a.Name == b.Name && a.ExpiresAt == b.ExpiresAt && bytes.Equal(a.appendValue(nil), b.appendValue(nil))
}

const (
	// partialTTL is how long a partly restored key is kept while waiting for its next chunk of items.
	partialTTL = 10 * time.Minute
	// partialPrefix starts the name of the temporary entry that holds a partly restored key. Clients
	// can't reach that entry: a name with an empty hash tag is hashed whole, and so maps to a different
	// keyset.
	partialPrefix = "{}"
)

// partialName returns the name of the temporary entry in which a restore assembles the large value
// of e. The name is a hash of e's name and page references. Pages are immutable, so equal names
// imply equal contents.
func partialName(e Entry) string {
	digest := sha256.Sum256(e.appendValue(appendText(nil, e.Name)))
	return partialPrefix + hex.EncodeToString(digest[:16])
}

// restorePaged restores one backup part of a large key. The parts accumulate in a temporary entry,
// which expires so that an abandoned restore leaves no pages behind. The last part turns that entry
// into the real key. Repeating a part is harmless. The outcome is Aborted if an earlier part is
// missing.
func (r *Round) restorePaged(part Entry, overwrite bool) Outcome {
	g := r.keyset
	decoded, _ := value.Decode(part.encoded, nil) // expected to fail for the last part, which references pages
	run, isRun := decoded.(value.BackupChunk)
	if !isRun {
		run.Of = partialName(part)
	}
	r.expire(run.Of)
	present, gathered := g.Entry(part.Name), g.Entry(run.Of)
	isSame := present.IsPaged() && (present.Stamp == gathered.Stamp || partialName(present) == run.Of)
	switch {
	case !strings.HasPrefix(run.Of, partialPrefix):
		return Aborted
	case isSame && present.ExpiresAt == part.ExpiresAt:
		return Equal
	case present.HasValue() && !overwrite:
		return Kept
	}
	decoded, _ = gathered.valueIn(g.Pages)
	partial, _ := decoded.(value.BackupChunk)
	gathered = Entry{Name: run.Of, ExpiresAt: g.time + partialTTL.Milliseconds()}
	switch {
	case isRun && run.From > partial.Len():
		return Aborted
	case isRun:
		if run.From == partial.Len() {
			partial = partial.Join(run)
		}
		gathered.decoded = partial
		r.write(gathered)
		return Done
	}
	whole, isWhole := partial.Complete(part.encoded, g.Pages)
	if !isWhole {
		return Aborted
	}
	r.write(Entry{Name: part.Name, ExpiresAt: part.ExpiresAt, decoded: whole})
	gathered.Stamp = g.Entry(part.Name).Stamp // equal stamps tell a retried part that the key is already restored
	g.Put(gathered)
	return Done
}
