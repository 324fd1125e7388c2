package ordered_test

import (
	"errors"
	"iter"
	"slices"
	"testing"

	"github.com/ringd/ringd/internal/feature/ordered"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
)

// storedNames has neighbours between which no name fits, and a run of deleted names that fills a page.
var (
	storedNames = []string{"a", "a\x00", "a\x00\x00", "b", "deleted 1", "deleted 2", "deleted 3", "e", "e\xff", "f"}
	liveNames   = slices.Concat(storedNames[:4], storedNames[7:])
)

// pagedPartition answers with pages of storedNames, and counts its reads.
type pagedPartition struct {
	reads int
	// failsAt is the number of the read that returns errUnreadable, or 0.
	failsAt int
}

var errUnreadable = errors.New("the page can't be read")

func (p *pagedPartition) page(limit int, reverse bool, isWanted func(string) bool) (page quorum.Parts, _ error) {
	if p.reads++; p.reads == p.failsAt || p.reads > 100 {
		return page, errUnreadable
	}
	names := slices.DeleteFunc(slices.Clone(storedNames), func(name string) bool { return !isWanted(name) })
	if reverse {
		slices.Reverse(names)
	}
	page.Done = len(names) <= limit
	for _, name := range names[:min(limit, len(names))] {
		if page.Through = name; slices.Contains(liveNames, name) {
			page.Parts = append(page.Parts, quorum.Part{Name: name})
		}
	}
	return page, nil
}

func (p *pagedPartition) readRange(ask replica.Range) (quorum.Parts, error) {
	return p.page(ask.Limit, ask.Reverse, ask.Keys.Contains)
}

func (p *pagedPartition) readParts(ask replica.Parts) (quorum.Parts, error) {
	return p.page(ask.Limit, false, func(name string) bool { return name > ask.After })
}

func (p *pagedPartition) readNames(ask replica.List) (quorum.List, error) {
	page, err := p.page(ask.Limit, false, func(name string) bool { return !ask.Started || name > ask.After })
	return quorum.List{Names: namesIn(page), Through: page.Through, Done: page.Done}, err
}

func namesIn(page quorum.Parts) (names []string) {
	for _, part := range page.Parts {
		names = append(names, part.Name)
	}
	return names
}

// wantNames loops over pages twice, and expects the same names both times.
func wantNames[Page any](t *testing.T, pages iter.Seq2[Page, error], namesIn func(Page) []string, want ...string) {
	t.Helper()
	for range 2 {
		var got []string
		for page, err := range pages {
			if err != nil {
				t.Fatalf("after %q: %v", got, err)
			}
			got = append(got, namesIn(page)...)
		}
		if !slices.Equal(got, want) {
			t.Errorf("the pages have %q, want %q", got, want)
		}
	}
}

func TestPagesHaveEachNameOnce(t *testing.T) {
	for limit := 1; limit <= len(storedNames)+1; limit++ {
		p := new(pagedPartition)
		wantNames(t, ordered.PartPages(replica.Parts{Limit: limit}, p.readParts), namesIn, liveNames...)
		wantNames(t, ordered.NamePages(replica.List{Limit: limit}, p.readNames), func(l quorum.List) []string { return l.Names }, liveNames...)
		ask := replica.Range{Keys: replica.KeyRange{From: "a\x00", To: "f"}, Limit: limit}
		wantNames(t, ordered.RangePages(ask, p.readRange), namesIn, "a\x00", "a\x00\x00", "b", "e", "e\xff")
		ask.Reverse = true
		wantNames(t, ordered.RangePages(ask, p.readRange), namesIn, "e\xff", "e", "b", "a\x00\x00", "a\x00")
	}
}

func TestPagesEndWithAnError(t *testing.T) {
	p := &pagedPartition{failsAt: 2}
	var errs []error
	for _, err := range ordered.RangePages(replica.Range{Limit: 1}, p.readRange) {
		errs = append(errs, err)
	}
	if want := []error{nil, errUnreadable}; !slices.Equal(errs, want) {
		t.Errorf("a loop that ignores errors gets %v, want %v", errs, want)
	}
}

func TestPagesAreResumed(t *testing.T) {
	p, ask := new(pagedPartition), replica.Range{Limit: 2}
	for page := range ordered.RangePages(ask, p.readRange) {
		ask = ordered.RangeAfter(ask, page)
		break
	}
	if p.reads != 1 {
		t.Errorf("one page has taken %d reads", p.reads)
	}
	wantNames(t, ordered.RangePages(ask, p.readRange), namesIn, liveNames[2:]...)

	first, err := p.readNames(replica.List{Limit: 2})
	if next := ordered.NameAfter(first); err != nil || next != storedNames[2] {
		t.Errorf("the name after %q is %q, %v", first.Names, next, err)
	}
}
