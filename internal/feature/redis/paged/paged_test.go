package paged

import (
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/ringd/ringd/internal/format/pageorder"
)

var errMissing = errors.New("the page is missing")

// A shelf is a Store in memory.
type shelf struct {
	pages        map[PageID]*Page
	loads, added int
}

func newShelf() *shelf { return &shelf{pages: map[PageID]*Page{}} }

func (s *shelf) Load(id PageID) (*Page, error) {
	if s.loads++; s.pages[id] == nil {
		return nil, errMissing
	}
	return s.pages[id], nil
}

func (s *shelf) Add(stored []byte) (id PageID, err error) {
	s.added++
	id = PageID{Writer: 7, Serial: uint32(s.added)}
	s.pages[id], err = DecodePage(stored)
	return id, err
}

// keep does what a member does between two commands: it settles a sequence, stores its root, and deletes all other pages.
func (s *shelf) keep(t *testing.T, seq Seq) Seq {
	t.Helper()
	r := Decoder{Rest: string(IntoStore{Store: s}.Seq(seq).Append(nil)), Source: s}
	if stored := len(r.Rest); stored > rootBytes+childrenMax*100 {
		t.Fatalf("the root has %d bytes", stored)
	}
	if seq = r.Seq(); r.IsDamaged || r.Rest != "" {
		t.Fatal("the root can't be read")
	}
	needed := map[PageID]bool{}
	seq.Pages(func(id PageID) { needed[id] = true })
	maps.DeleteFunc(s.pages, func(id PageID, _ *Page) bool { return !needed[id] })
	return seq
}

func (s *shelf) bytes() (sum int) {
	for _, page := range s.pages {
		sum += page.Bytes()
	}
	return sum
}

func (t *node) isBalanced() bool {
	return t == nil || t.left.isBalanced() && t.right.isBalanced() &&
		max(t.left.weight(), t.right.weight()) <= imbalanceMax*min(t.left.weight(), t.right.weight())
}

func TestSeqAgreesWithASlice(t *testing.T) {
	filler := strings.Repeat("x", 3*pageBytes)
	// With the second prefix, the references to pages can't tell their first keys apart.
	for seed, prefix := range []string{"", filler[:firstBytesMax]} {
		random, store := rand.New(rand.NewPCG(uint64(seed), 1)), newShelf()
		var seq Seq
		var model []Item
		find := func(key string) (int, bool) {
			return slices.BinarySearchFunc(model, key, func(i Item, key string) int { return strings.Compare(i.Key, key) })
		}
		for step := range 300 {
			old, oldModel, isGrowing := seq, slices.Clone(model), step%150 < 100
			for range random.IntN(60) {
				item := Item{fmt.Sprintf("%s%06d", prefix, random.IntN(100_000)), filler[:random.IntN([]int{20, 4000, 4000, 4000}[step%4])]}
				if random.IntN(200) == 0 {
					item.Data = filler
				}
				switch i, exists := find(item.Key); {
				case seq.Seek(item.Key) != i:
					t.Fatalf("step %d: Seek(%q) is %d, want %d", step, item.Key, seq.Seek(item.Key), i)
				case exists:
					seq, model[i] = seq.Replace(i, item), item
				case isGrowing && random.IntN(10) > 0:
					seq, model = seq.Insert(i, item), slices.Insert(model, i, item)
				case isGrowing || random.IntN(20) > 0:
					to := min(i+1, len(model))
					seq, model = seq.Cut(i, to), slices.Delete(model, i, to)
				default:
					to := i + random.IntN((len(model)-i)/8+1)
					seq, model = seq.Cut(i, to), slices.Delete(model, i, to)
				}
			}
			if !seq.root.isBalanced() || step%20 == 0 && !slices.Equal(slices.Collect(old.All()), oldModel) {
				t.Fatalf("step %d: the root is out of balance, or the old sequence has changed", step)
			}
			if step%130 == 129 {
				store = newShelf() // which has to get copies
			}
			seq = store.keep(t, seq)
			to := random.IntN(len(model) + 1)
			from := random.IntN(to + 1)
			backward := slices.Collect(seq.Backward(from, to))
			slices.Reverse(backward)
			want := SeqOf(to, func(i int) Item { return model[i] }).Bytes()
			if seq.Len() != len(model) || seq.BytesBefore(to) != want || !slices.Equal(backward, model[from:to]) ||
				!slices.Equal(slices.Collect(seq.Between(from, to)), model[from:to]) {
				t.Fatalf("step %d: the sequence has the wrong items from %d to %d", step, from, to)
			}
		}
	}
}

func TestMapKeepsItsItemsInPagesAndInMemory(t *testing.T) {
	var m Map
	for i := range 5000 {
		m = m.With(fmt.Sprint("key", i), fmt.Sprint(i))
	}
	want := slices.Collect(m.Without("key7").With("key8", "new").All())
	m = IntoStore{Store: newShelf()}.Map(m).Without("key7").With("key8", "new")
	if got, _ := m.Get("key4321"); got != "4321" {
		t.Errorf("got %q", got)
	}
	if got := slices.Collect(IntoMemory{}.Map(m).All()); !slices.Equal(got, want) {
		t.Error("the map differs after it was in pages")
	}
	const half = 1 << 31
	upper := slices.DeleteFunc(slices.Collect(m.All()), func(i Item) bool { return pageorder.HashOf(i.Key) < half })
	if got := slices.Collect(m.From(half)); !slices.Equal(got, upper) || len(got) == 0 {
		t.Errorf("From yields %d items, want %d", len(got), len(upper))
	}
}

func numbered(count int) Seq {
	return SeqOf(count, func(i int) Item { return Item{fmt.Sprintf("%08d", i), "some twenty bytes..."} })
}

func TestScatteredChangesSharePages(t *testing.T) {
	const items, changes = 200_000, 3000
	random, store := rand.New(rand.NewPCG(1, 2)), newShelf()
	seq := store.keep(t, numbered(items))
	before := store.added
	store.loads = 0
	if seq.Seek("00123456"); store.loads > 3 {
		t.Errorf("one Seek has loaded %d pages", store.loads)
	}
	for range changes {
		i := random.IntN(items)
		seq = IntoStore{Store: store}.Seq(seq.Replace(i, Item{fmt.Sprintf("%08d", i), "another twenty bytes"}))
	}
	if added := store.added - before; added > changes/5 {
		t.Errorf("%d changes have written %d pages", changes, added)
	}
}

func TestRoomComesBack(t *testing.T) {
	store := newShelf()
	queue := store.keep(t, numbered(100_000))
	for range 1000 {
		for range 100 {
			queue = queue.Insert(queue.Len(), Item{Data: "a job that waits in a queue"})
		}
		queue = store.keep(t, queue.Cut(0, 100))
	}
	if store.bytes() > 2*queue.Bytes() {
		t.Errorf("a queue of %d bytes has pages of %d", queue.Bytes(), store.bytes())
	}
	if queue = store.keep(t, queue.Cut(50_010, queue.Len()).Cut(0, 50_000)); store.bytes() > 2*wasteBytesMax {
		t.Errorf("%d items have pages of %d bytes", queue.Len(), store.bytes())
	}
}

func TestRoomComesBackAfterScatteredRemovals(t *testing.T) {
	store := newShelf()
	seq := store.keep(t, SeqOf(20_000, func(int) Item { return Item{Data: strings.Repeat("x", 200)} }))
	random := rand.New(rand.NewPCG(1, 2))
	for seq.Len() > 2000 {
		for range 50 {
			seq = seq.Remove(random.IntN(seq.Len()))
		}
		seq = store.keep(t, seq)
	}
	if store.bytes() > 5*seq.Bytes() {
		t.Errorf("items of %d bytes have pages of %d", seq.Bytes(), store.bytes())
	}
}

func TestCatchReturnsTheErrorOfAPage(t *testing.T) {
	store := newShelf()
	seq := store.keep(t, numbered(1000))
	clear(store.pages)
	if err := func() (err error) { defer Catch(&err); seq.At(0); return nil }(); err != errMissing {
		t.Errorf("got %v", err)
	}
}

// goldenRoot never changes. It has a page of two items, with another item put between them.
const goldenRoot = "01" + "03" + "01" + "0701" + "00020a" + "0161" + "00010005" + "00" + "0162" + "0178" + "02" + "01010505"

func TestGoldenBytes(t *testing.T) {
	const goldenPage = "01" + "02" + "00" + "0161" + "026161" + "00" + "0163" + "026363"
	store := newShelf()
	w := pageWriter{Seq{source: store}, store}
	pieces := []itemOrSpan{{Item: Item{"a", "aa"}}, {Item: Item{"c", "cc"}}}
	if got := hex.EncodeToString(appendRow([]byte{pageVersion}, pieces)); got != goldenPage {
		t.Errorf("the page is stored as %s", got)
	}
	seq := Seq{treeOf(w.write(pieces, 0)), store}.Insert(1, Item{"b", "x"})
	if got := hex.EncodeToString(seq.Append(nil)); got != goldenRoot {
		t.Errorf("the root is stored as %s", got)
	}
	if got := pageorder.HashOf("a"); got != 0xd24ec4f1 {
		t.Errorf("the hash is %x", got)
	}
}

func FuzzDecode(f *testing.F) {
	root, _ := hex.DecodeString(goldenRoot)
	f.Add(root)
	f.Fuzz(func(t *testing.T, stored []byte) {
		_, _ = DecodePage(stored)
		r := Decoder{Rest: string(stored), Source: newShelf()}
		if seq := r.Seq(); !r.IsDamaged {
			if again := (Decoder{Rest: string(seq.Append(nil)), Source: r.Source}); again.Seq().Len() != seq.Len() || again.IsDamaged {
				t.Errorf("%x is stored again as something else", stored)
			}
		}
	})
}

func TestCompactorLeavesNoRemovedItem(t *testing.T) {
	for seed := range uint64(5) {
		random, store := rand.New(rand.NewPCG(seed, 0)), newShelf()
		item := func(i int) Item { return Item{Data: fmt.Sprintf("%01000d", i)} }
		const first = 12_000
		s := store.keep(t, SeqOf(first, item))
		for i := range 1500 {
			if at := random.IntN(s.Len()); i%3 == 0 {
				s = s.Insert(at, item(first+i))
			} else {
				s = s.Remove(at)
			}
			if i%10 == 9 {
				s = store.keep(t, s)
			}
		}
		want, steps := slices.Collect(s.All()), 0
		for stale := s.StalePages(); len(stale) > 0 && steps < 20; stale = s.StalePages() {
			before := store.added
			s = store.keep(t, Compactor{Store: store, From: stale[0].Position}.Seq(s))
			if steps++; store.added-before > 2*CompactedPagesMax {
				t.Errorf("a step has written %d pages", store.added-before)
			}
		}
		stored := 0
		for _, page := range store.pages {
			stored += len(slices.DeleteFunc(Seq{root: page.root}.pieces(), func(p itemOrSpan) bool { return p.span != nil }))
		}
		stored += len(slices.DeleteFunc(s.pieces(), func(p itemOrSpan) bool { return p.span != nil }))
		if stored != len(want) || steps < 2 || !slices.Equal(slices.Collect(s.All()), want) {
			t.Errorf("seed %d: after %d steps, %d items are stored for %d", seed, steps, stored, len(want))
		}
	}
}
