//go:build nightly

package backups

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

const (
	// A value expires within expirySoon, so that backups and restores meet it before and after, or else after expiryLate.
	expirySoon = 15 * time.Second
	expiryLate = 24 * time.Hour
)

// key is the full name of a key. A database of Redis is a bucket.
type key struct{ bucketType, bucket, name string }

func (k key) String() string { return k.bucketType + " " + k.bucket + " " + k.name }

// element is a sibling, or an element or field of a collection.
type element struct {
	value  string
	expiry int64 // in Unix milliseconds; 0 is never
}

func (e element) hasExpired(at time.Time) bool { return e.expiry != 0 && e.expiry <= at.UnixMilli() }

// content has the elements of a key by name, including expired ones. It is empty if the key has no value.
type content map[string]element

// lastsUntil reports whether the key still has a value at a time.
func (c content) lastsUntil(t time.Time) bool {
	for _, e := range c {
		if !e.hasExpired(t) {
			return true
		}
	}
	return false
}

// dataset is the data of a cluster. A content in it is replaced, but never changed.
type dataset map[key]content

// readResult is what was read from a cluster between two times.
type readResult struct {
	data         dataset
	began, ended time.Time
}

// difference describes one way in which a key differs from the wanted content. It is empty if there is none.
func (r readResult) difference(k key, want content) string {
	got := r.data[k]
	for name, e := range got {
		switch wanted, ok := want[name]; {
		case !ok || wanted.hasExpired(r.began):
			return fmt.Sprintf("has %.20q too (%d elements for %d)", name, len(got), len(want))
		case e != wanted:
			return fmt.Sprintf("has %.20q as %.40q until %d, not as %.40q until %d", name, e.value, e.expiry, wanted.value, wanted.expiry)
		}
	}
	for name, e := range want {
		if _, ok := got[name]; !ok && !e.hasExpired(r.ended) {
			return fmt.Sprintf("lacks %.20q (%d elements for %d)", name, len(got), len(want))
		}
	}
	return ""
}

// snapshot is what the model held during a backup.
type snapshot struct {
	*backup
	data dataset
	// earlier has the data of the earlier backups of the chain.
	earlier []dataset
	// written has the keys that were written or deleted since the chain's full backup.
	written map[key]bool
}

// model is what the manual lets a user expect of a cluster and its backups.
type model struct {
	data dataset
	// unknown has the keys of failed writes. They are not judged, because such a write may take effect at any time.
	unknown map[key]bool
	// chain and written are the fields earlier and written of the next snapshot.
	chain   []dataset
	written map[key]bool
}

func newModel() *model {
	return &model{data: make(dataset), unknown: make(map[key]bool), written: make(map[key]bool)}
}

// edit returns the content of a key for a write to change.
func (m *model) edit(k key) content {
	c := make(content)
	maps.Copy(c, m.data[k])
	m.data[k] = c
	m.written[k] = true
	return c
}

func (m *model) drop(bucketType, bucket string) {
	for k, c := range m.data {
		if k.bucketType == bucketType && k.bucket == bucket && len(c) > 0 {
			clear(m.edit(k))
		}
	}
}

func (m *model) beginChain() {
	m.chain = nil
	clear(m.written)
}

func (m *model) snapshot(b *backup) snapshot {
	s := snapshot{backup: b, data: maps.Clone(m.data), earlier: m.chain, written: maps.Clone(m.written)}
	m.chain = append(m.chain, s.data)
	return s
}

// judgedKeys returns the keys that were ever written or that a reading has, without the unknown ones.
func (m *model) judgedKeys(r readResult) []key {
	all := maps.Clone(m.data)
	maps.Copy(all, r.data)
	return slices.DeleteFunc(slices.Collect(maps.Keys(all)), func(k key) bool { return m.unknown[k] })
}

// compare returns how a reading differs from the wanted data.
func (m *model) compare(r readResult, want dataset) (wrongs []string) {
	for _, k := range m.judgedKeys(r) {
		if d := r.difference(k, want[k]); d != "" {
			wrongs = append(wrongs, fmt.Sprint(k, " ", d))
		}
	}
	return wrongs
}

// overwrite applies "restore --overwrite" by the table in docs/backup-reference.md, and returns how the reading after it differs.
func (m *model) overwrite(s snapshot, r readResult) (wrongs []string) {
	for _, k := range m.judgedKeys(r) {
		hasValue := func(d dataset) bool { return d[k].lastsUntil(r.ended) }
		var rule string
		want := s.data[k]
		switch {
		case hasValue(s.data):
			rule = "is in the backup"
		case len(want) == 0 && slices.ContainsFunc(s.earlier, hasValue):
			rule = "was deleted within the chain"
		case len(want) == 0 && !s.written[k]:
			rule = "is unknown to the backup"
			want = m.data[k]
		default:
			// The backup may or may not know such a key.
			rule = "has expired, or had no value during any backup"
			if r.difference(k, want) != "" {
				want = m.data[k]
			}
		}
		if d := r.difference(k, want); d != "" {
			wrongs = append(wrongs, fmt.Sprintf("%v %s, and %s", k, rule, d))
		}
		if !maps.Equal(want, m.data[k]) {
			m.data[k] = want
			m.written[k] = true
		}
	}
	return wrongs
}
