package batch_test

import (
	"encoding/hex"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/storage/simstore"
	"github.com/ringd/ringd/vnode/batch"
)

var journalLives = flag.Int("journal.lives", 300, "how often TestSetOftenMeansSet starts its batchers")

// contents returns the keys in a range with their values.
func contents(t *testing.T, r storage.Reader, lower, upper string) map[string]string {
	t.Helper()
	all := make(map[string]string)
	if err := r.Scan([]byte(lower), []byte(upper), func(key, value []byte) bool {
		all[string(key)] = string(value)
		return true
	}); err != nil {
		t.Fatal(err)
	}
	return all
}

func everything(t *testing.T, r storage.Reader) map[string]string {
	t.Helper()
	return contents(t, r, string(storage.AllRange().Lower), string(storage.AllRange().Upper))
}

func apply(t *testing.T, engine storage.Engine, b *storage.Batch) {
	t.Helper()
	if _, err := engine.Apply(b); err != nil {
		t.Fatal(err)
	}
}

func mustRecover(t *testing.T, engine storage.Engine) {
	t.Helper()
	if err := batch.Recover(engine); err != nil {
		t.Fatal(err)
	}
}

// journalModel makes the same changes with Batchers and to a map. Its keys are in groups, and each group belongs to one
// Batcher at a time, as a partition belongs to one executor.
type journalModel struct {
	t      *testing.T
	rng    *rand.Rand
	engine *simstore.Store
	want   map[string]string
	// states has want as of the last sync, and after each later batch.
	states []map[string]string
}

const groups, keysInGroup = 6, 4

func (m *journalModel) key(group int) string { return fmt.Sprint("p", group, m.rng.IntN(keysInGroup)) }

func (m *journalModel) deleteRange(group int, do func(lower, upper []byte)) {
	lower, upper := m.key(group), m.key(group)+"+"
	maps.DeleteFunc(m.want, func(k, _ string) bool { return k >= lower && k < upper })
	do([]byte(lower), []byte(upper))
}

// change makes one random change in a group, and compares all reads of the group with the map.
func (m *journalModel) change(b *batch.Batcher[string], group int) {
	key, value := m.key(group), strings.Repeat(fmt.Sprint(m.rng.Uint32()), m.rng.IntN(3))
	switch n := m.rng.IntN(100); {
	case n < 85:
		m.want[key] = value
		k, v := []byte(key), []byte(value)
		b.SetOften(k, v)
		if !b.Changes(k) {
			m.t.Fatalf("%s is not among the changes", k)
		}
		clear(k)
		clear(v)
	case n < 87:
		m.want[key] = value
		b.Share([]storage.Op{{Key: []byte(key), Value: []byte(value)}})
	case n < 91:
		m.want[key] = value
		b.Set([]byte(key), []byte(value))
	case n < 97:
		delete(m.want, key)
		b.Delete([]byte(key))
	case n < 99:
		m.deleteRange(group, b.DeleteRange)
	case m.rng.IntN(5) == 0:
		b.CloseJournal()
	}
	scanned := contents(m.t, b, fmt.Sprint("p", group), fmt.Sprint("p", group+1))
	for i := range keysInGroup {
		key := fmt.Sprint("p", group, i)
		want, exists := m.want[key]
		if got, err := b.Get([]byte(key)); string(got) != want || errors.Is(err, storage.ErrNotFound) == exists {
			m.t.Fatalf("Get of %s returns %q, %v; want %q, %v", key, got, err, want, exists)
		}
		if got, ok := scanned[key]; got != want || ok != exists {
			m.t.Fatalf("Scan shows %s as %q, %v; want %q, %v", key, got, ok, want, exists)
		}
	}
}

func (m *journalModel) end(b *batch.Batcher[string]) {
	if made, _, _ := b.End(); made != nil {
		apply(m.t, m.engine, made)
		m.noteBatch()
	}
}

// noteBatch keeps the state for each batch that the engine has got since the last call.
func (m *journalModel) noteBatch() {
	for len(m.states) <= m.engine.Unsynced() {
		m.states = append(m.states, maps.Clone(m.want))
	}
}

func (m *journalModel) compare(when string) {
	if got := everything(m.t, m.engine); !maps.Equal(got, m.want) {
		m.t.Fatalf("%s, the engine has\n%q, want\n%q", when, got, m.want)
	}
}

// live recovers the engine, and then writes with new Batchers.
func (m *journalModel) live() {
	if m.rng.IntN(4) == 0 {
		var dropped storage.Batch // by a writer that knows nothing of journals
		m.deleteRange(m.rng.IntN(groups), dropped.DeleteRange)
		apply(m.t, m.engine, &dropped)
		m.noteBatch()
	}
	mustRecover(m.t, m.engine)
	m.noteBatch()
	m.compare("after the recovery")
	batchers, size := make([]*batch.Batcher[string], 1+m.rng.IntN(3)), 1+m.rng.IntN(6)
	for i := range batchers {
		batchers[i] = batch.New[string]()
	}
	for range m.rng.IntN(40) {
		i := m.rng.IntN(len(batchers))
		b := batchers[i]
		b.Begin(m.engine)
		b.OpenJournal(i, size)
		for range m.rng.IntN(5) {
			m.change(b, i+len(batchers)*m.rng.IntN(groups/len(batchers)))
		}
		m.end(b)
		if m.rng.IntN(8) == 0 && m.engine.Sync() == nil {
			m.states = m.states[len(m.states)-1:]
		}
	}
	if m.rng.IntN(4) == 0 {
		for _, b := range batchers {
			b.Begin(m.engine)
			b.CloseJournal()
			m.end(b)
		}
		m.compare("after the journals were closed")
	}
}

// TestSetOftenMeansSet compares reads, and the engine after each crash, with a map. A crash loses any number of unsynced
// batches, and may lose the recovery from the crash before.
func TestSetOftenMeansSet(t *testing.T) {
	m := &journalModel{t: t, rng: rand.New(rand.NewPCG(3, 4)), engine: simstore.New(), want: make(map[string]string)}
	for range *journalLives {
		m.states = []map[string]string{maps.Clone(m.want)}
		m.live()
		keep := m.rng.IntN(len(m.states))
		m.engine, m.want = m.engine.Crash(keep), m.states[keep]
	}
}

// setOften makes a batch that sets the keys to a value, and returns how many records the batch has.
func (b *bench) setOften(value string, keys ...string) int {
	b.t.Helper()
	for _, key := range keys {
		b.SetOften([]byte(key), []byte(value))
	}
	made, _, _ := b.End()
	apply(b.t, b.engine, made)
	b.Begin(b.engine)
	return made.Len()
}

func TestValuesOfABatchShareOneRecord(t *testing.T) {
	b := newBench(t)
	b.OpenJournal(0, 4)
	if n, got := b.setOften("1", "pa"), everything(t, b.engine); n != 1 || got["pa"] != "1" {
		t.Errorf("a single value takes %d records, and leaves %q", n, got)
	}
	keys := []string{"pa", "pb", "pc", "pd", "pe"}
	b.setOften("2", keys...)
	for i := range 20 {
		if n := b.setOften("3", keys[:1+i%4]...); n != 1 {
			t.Fatalf("batch %d has %d records", i, n)
		}
	}
	if got := everything(t, b.engine); len(got) != len(keys)+4 {
		t.Errorf("the engine has more or less than the keys and the ring: %q", got)
	}
}

// TestDamagedJournal: no key gets a value that may be outdated, or that it had before it was deleted.
func TestDamagedJournal(t *testing.T) {
	entry := func(position uint32) []byte { return storage.AppendJournalKey(nil, 0, position) }
	check := func(what string, size int, spoil func(b *storage.Batch, stored map[string]string), damaged ...string) {
		t.Helper()
		b := newBench(t)
		b.OpenJournal(0, size)
		b.setOften("old", "pa", "pb", "pc")
		b.setOften("old", "pa", "pb")
		b.Delete([]byte("pa"))
		b.Set([]byte("pc"), []byte("plain"))
		b.setOften("new", "pa", "pb")
		var spoiling storage.Batch
		spoil(&spoiling, everything(t, b.engine))
		apply(t, b.engine, &spoiling)
		mustRecover(t, b.engine)
		got := everything(t, b.engine)
		if len(got) != 3 || got["pc"] != "plain" || slices.ContainsFunc(damaged, func(k string) bool { return got[k][0] != 0 }) {
			t.Errorf("%s: the engine has %q, want placeholders under %q", what, got, damaged)
		}
	}
	for position := range uint32(2) {
		for bit := range 8 * 23 {
			check(fmt.Sprintf("bit %d of entry %d", bit, position), 2, func(b *storage.Batch, stored map[string]string) {
				flipped := []byte(stored[string(entry(position))])
				flipped[bit/8%len(flipped)] ^= 1 << (bit % 8)
				b.Set(entry(position), flipped)
			}, "pa", "pb")
		}
		check("an empty entry", 2, func(b *storage.Batch, _ map[string]string) { b.Set(entry(position), nil) }, "pa", "pb")
		check("a missing entry", 3, func(b *storage.Batch, _ map[string]string) { b.Delete(entry(position)) }, "pa", "pb")
	}
	// Until the ring is full, nothing shows that the newest entry is missing.
	check("a missing end", 4, func(b *storage.Batch, _ map[string]string) { b.Delete(entry(2)) }, "pa")
}

func TestFailedRecoveryCanBeRepeated(t *testing.T) {
	b, errDisk := newBench(t), errors.New("input/output error")
	b.OpenJournal(0, 4)
	b.setOften("1", "pa", "pb")
	for what, fail := range map[string]func(){
		"journal": func() { b.engine.FailReads(func(key []byte) bool { return key[0] != 'p' }, errDisk) },
		"key":     func() { b.engine.FailReads(func(key []byte) bool { return string(key) == "pb" }, errDisk) },
		"batch":   func() { b.engine.FailNextApply(errDisk) },
	} {
		fail()
		if err := batch.Recover(b.engine); !errors.Is(err, errDisk) {
			t.Errorf("the %s fails, and Recover returns %v", what, err)
		}
		b.engine.FailReads(nil, nil)
	}
	mustRecover(t, b.engine)
	if got := everything(t, b.engine); !maps.Equal(got, map[string]string{"pa": "1", "pb": "1"}) {
		t.Errorf("the engine has %q", got)
	}
	b.engine.FailNextApply(errDisk)
	mustRecover(t, b.engine) // without a journal, it writes nothing
}

// TestStoredJournal has the bytes that a crash leaves in data directories, so they never change.
func TestStoredJournal(t *testing.T) {
	b := newBench(t)
	b.OpenJournal(2, 300)
	b.setOften("x", "pa")
	b.setOften("yz", "pa", "pb")
	got := make(map[string]string)
	for key, value := range everything(t, b.engine) {
		got[hex.EncodeToString([]byte(key))] = hex.EncodeToString([]byte(value))
	}
	want := map[string]string{
		"6a0000000200000000": "01" + "02ac0200" + "02706202797a" + "02706102797a" + "4c4aad14",
		"7061":               "006a6f75726e616c00",
		"7062":               "006a6f75726e616c00",
	}
	if !maps.Equal(got, want) {
		t.Errorf("the engine has %q, want %q", got, want)
	}
}
