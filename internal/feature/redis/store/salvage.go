package store

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/internal/feature/redis/paged"
	"github.com/ringd/ringd/internal/format/redisdb"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/txn"
)

var errOldPageMissing = replica.Errorf(replica.KindPrecondition,
	"a page of a large Redis key is missing or corrupt in the directory, and the cluster lacks it too: if it is on another lost disk, salvage that first")

// An OldKeyset is a keyset on the disk of a removed member.
type OldKeyset struct {
	// Value is the keyset's stored value.
	Value []byte
	// Read reads another key from the same disk. The object is empty if the key is absent or corrupt.
	Read func(replica.Key) (causal.Object, error)
}

// SalvageCounts counts the Redis keys of an OldKeyset that the cluster does not have with the same value.
type SalvageCounts struct {
	// Missing and Written count those that the cluster lacked. Differing counts the others.
	Missing, Written, Differing int
	// MayBeLost is set if the cluster lacks a key, or if the keyset has none, as when a transaction has
	// deleted the only key, or is about to create it.
	MayBeLost bool
}

// NameOf returns the name by which a user knows k. For a keyset, that is the hash tag of its keys, which is
// the whole name of a key without braces, or "*" if the keyset holds a whole database.
func NameOf(k replica.Key) string {
	tag, hasTag := redisdb.TagIn(k.Key)
	switch {
	case k.Type != state.RedisType || !hasTag:
		return k.Key
	case keyset.At(k).DB >= redisdb.FirstWithOneTag:
		return "*"
	}
	return tag
}

// LedgerIn returns the locks and commit records in the stored value of a keyset.
func LedgerIn(value []byte) (txn.Ledger, error) {
	g, err := keyset.Decode(value, new(keysetPages)) // a ledger is not in pages
	if err != nil {
		return txn.Ledger{}, err
	}
	return g.Ledger.WithoutClaims(), nil
}

// Salvage compares the keys of old with the cluster's. If writes is set, it restores those that the
// cluster lacks. It goes on after a key has failed, and returns the last error.
//
// The stored value itself must not be written back. It has locks and stored results of another time,
// and refers to pages that may have been deleted as garbage. A staged write counts as the key's value if
// the same disk has its commit record.
func (s *Store) Salvage(ctx context.Context, id keyset.ID, old OldKeyset, writes bool) (counts SalvageCounts, err error) {
	if !s.calls.Enter() {
		return counts, errStopping
	}
	defer s.calls.Leave()
	pages := &oldPages{keysetPages: &keysetPages{store: s, id: id, isSweeping: true}, read: old.Read}
	g, err := keyset.Decode(old.Value, pages)
	if err != nil {
		return counts, err
	}
	if err := old.finishCommitted(g); err != nil {
		return counts, err
	}
	missing, counts, err := s.compare(id, g)
	if !writes {
		counts.Missing = len(missing)
		return counts, err
	}
	for _, name := range missing {
		if ctx.Err() != nil {
			return counts, ctx.Err()
		}
		switch outcome, keyErr := pages.restoreKey(ctx, g, name); {
		case keyErr != nil:
			err = keyErr
		case outcome == keyset.Done:
			counts.Written++
		case outcome == keyset.Kept: // a client has written the key since the comparison
			counts.Differing++
		}
	}
	return counts, err
}

// FindDiffering returns the name of a key that the cluster has, and that old lacks or has with another value.
// old.Value is empty if the keyset was deleted.
func (s *Store) FindDiffering(id keyset.ID, old OldKeyset) (name string, isFound bool, err error) {
	if !s.calls.Enter() {
		return "", false, errStopping
	}
	defer s.calls.Leave()
	defer paged.Catch(&err)
	g := new(keyset.Keyset)
	if len(old.Value) > 0 {
		g, err = keyset.Decode(old.Value, &oldPages{keysetPages: &keysetPages{store: s, id: id, isSweeping: true}, read: old.Read})
		if err != nil {
			return "", false, err
		}
	}
	if err := old.finishCommitted(g); err != nil {
		return "", false, err
	}
	present, err := s.readKeyset(id, clock.Now().Add(s.callTime()))
	if err != nil {
		return "", false, err
	}
	for _, e := range present.From(keyset.Place{}, s.member.TimeOfDay().Earliest) {
		if was := g.Entry(e.Name); !was.HasValue() || !keyset.IsSameKey(e, was) {
			return strings.Clone(e.Name), true, nil
		}
	}
	return "", false, nil
}

// finishCommitted applies to g, the decoded keyset, the staged writes whose commit records are on the same disk.
func (old OldKeyset) finishCommitted(g *keyset.Keyset) (err error) {
	defer paged.Catch(&err)
	for _, in := range g.Ledger.Intents {
		o, err := old.Read(in.Primary)
		if err != nil {
			return err
		}
		ledger, err := LedgerIn(storedIn(o).value)
		if err == nil && ledger.CommitOf(in.ID) != nil {
			g.Put(in.Claim.Writes...)
		}
	}
	return nil
}

// compare returns the names of the keys in old that the cluster lacks. It sets Differing and MayBeLost.
func (s *Store) compare(id keyset.ID, old *keyset.Keyset) (missing []string, counts SalvageCounts, err error) {
	defer paged.Catch(&err)
	present, err := s.readKeyset(id, clock.Now().Add(s.callTime()))
	if err != nil {
		return nil, counts, err
	}
	isEmpty := true
	for _, e := range old.From(keyset.Place{}, s.member.TimeOfDay().Earliest) {
		isEmpty = false
		switch now := present.Entry(e.Name); {
		case !now.HasValue():
			missing = append(missing, strings.Clone(e.Name)) // the original would pin a page in memory
		case !keyset.IsSameKey(e, now):
			counts.Differing++
		}
	}
	counts.MayBeLost = len(missing) > 0 || isEmpty
	return missing, counts, nil
}

// restoreKey restores the named key of old, whose pages p loads, unless the cluster has that key.
func (p *oldPages) restoreKey(ctx context.Context, old *keyset.Keyset, name string) (_ keyset.Outcome, err error) {
	defer paged.Catch(&err)
	s := p.store
	cursor := keyset.BackupCursor{Keyset: &keyset.Keyset{Pages: old.Pages}}
	cursor.Keyset.Put(old.Entry(name))
	outcome := keyset.Equal // stays if the key has expired meanwhile
	for ctx.Err() == nil {
		if old.HasPages() && time.Since(p.keptAt) > keepFor/2 {
			// The cluster's keyset does not refer to the old pages, so they would be collected.
			if err := s.keepPages(p.id); err != nil {
				return 0, err
			}
			p.keptAt = clock.Now()
		}
		parts, isLast, err := cursor.Read(savedBytes, s.member.TimeOfDay().Earliest)
		if err != nil {
			return 0, err
		}
		for _, part := range parts {
			outcome, err = s.RestorePart(p.id, part, false)
			if err != nil || outcome != keyset.Done {
				return outcome, err
			}
		}
		if isLast {
			return outcome, nil
		}
	}
	return 0, ctx.Err()
}

// oldPages loads the pages of an OldKeyset from its disk, or else from the cluster. Pages are
// immutable, so either copy is right.
type oldPages struct {
	*keysetPages
	read func(replica.Key) (causal.Object, error)
	// keptAt is when garbage collection of the keyset was last suspended.
	keptAt time.Time
}

// Load implements paged.Source.
func (p *oldPages) Load(id paged.PageID) (*paged.Page, error) {
	o, diskErr := p.read(pageName{p.id, id}.key())
	if stored, ok := pageIn(o); ok && diskErr == nil {
		return paged.DecodePage(stored)
	}
	page, err := p.keysetPages.Load(id)
	switch {
	case err != nil && diskErr != nil:
		return nil, fmt.Errorf("reading a page of a large Redis key from the directory: %w", diskErr)
	case err == error(errPageMissing):
		return nil, errOldPageMissing
	}
	return page, err
}
