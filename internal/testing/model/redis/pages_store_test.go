package redis

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/internal/feature/redis/paged"
)

// This file has what the model of pages stores, and the plain lists that it compares that with.

// listKeys are the keys of the model. The last one is alone in the second keyset.
var listKeys = [...]string{"{t}a", "{t}b", "{t}c", "z"}

var keysetIDs = [2]keyset.ID{idOf("{t}"), idOf("z")}

func keysetOf(key string) int { return slices.Index(keysetIDs[:], idOf(key)) }

// keysOf returns the keys that commands name.
func keysOf(lines []string) (keys []string) {
	return slices.DeleteFunc(slices.Clone(listKeys[:]), func(key string) bool {
		return !slices.Contains(strings.Fields(strings.Join(lines, " ")), key)
	})
}

// stepsOf returns a step with some commands. A letter stands for a long element: a capital one is too much for a root, and a
// small one is too much for a list to give up its pages.
func stepsOf(lines ...string) (step keyset.Step) {
	for _, line := range lines {
		args := strings.Fields(line)
		for i := 2; i < len(args) && args[0] == "rpush"; i++ {
			if args[i] >= "a" {
				args[i] = strings.Repeat(args[i], 5<<10)
			} else if args[i] >= "A" {
				args[i] = strings.Repeat(args[i], 9<<10)
			}
		}
		step.Commands = append(step.Commands, args)
	}
	return step
}

// lists is a plain map from listKeys to lists.
type lists [len(listKeys)]list

type list struct {
	elements string // a letter for each
	expires  bool   // within the first minute
}

func (all *lists) apply(lines ...string) {
	for _, line := range lines {
		args := strings.Fields(line)
		switch l := &all[slices.Index(listKeys[:], args[1])]; args[0] {
		case "rpush":
			l.elements += strings.Join(args[2:], "")
		case "ltrim":
			l.elements = l.elements[len(l.elements)-1:]
		case "expire":
			l.expires = true
		case "del":
			*l = list{}
		case "rename":
			all[slices.Index(listKeys[:], args[2])], *l = *l, list{}
		}
	}
}

func (all *lists) expire() {
	for i, l := range all {
		if l.expires {
			all[i] = list{}
		}
	}
}

// contents has the elements of each list.
type contents [len(listKeys)]string

func (all *lists) elements() (c contents) {
	for i, l := range all {
		c[i] = l.elements
	}
	return c
}

// read enters the lists of a keyset, whether they are locked or not.
func (c *contents) read(g *keyset.Keyset, w keyset.Environment) (err error) {
	defer paged.Catch(&err)
	for _, e := range g.Live(w.Earliest) {
		unlocked := &keyset.Keyset{Pages: g.Pages}
		unlocked.Put(e)
		d := keyset.Draft{Environment: w, Keysets: keyset.Only(idOf(e.Name), unlocked)}
		reply, err := d.Execution(0).Run([]string{"lrange", e.Name, "0", "-1"})
		if err != nil {
			return err
		}
		for _, element := range reply.Elements {
			c[slices.Index(listKeys[:], e.Name)] += element.Text[:1]
		}
	}
	return nil
}

// disks has the strict keys and the pages.
type disks struct {
	// keysets are the stored forms. The empty one is of a keyset that does not exist.
	keysets [2]string
	// catalog has the first count pages that were made. Stored has those of them that a majority has.
	catalog [16]page
	count   int
	stored  pageSet
}

type page struct {
	keyset  int
	id      paged.PageID
	content *paged.Page
}

// A pageSet has a bit for each place in the catalog.
type pageSet uint16

// pagesWhere returns those of some pages that match.
func (d *disks) pagesWhere(among pageSet, matches func(page) bool) (set pageSet) {
	for i, p := range d.catalog[:d.count] {
		if among&(1<<i) != 0 && matches(p) {
			set |= 1 << i
		}
	}
	return set
}

var errMissing = errors.New("a page is missing")

// A pageStore is one actor's access to the pages of a keyset.
type pageStore struct {
	*disks
	decoded       map[string]*paged.Page
	keyset        int
	last          paged.PageID
	added, loaded pageSet
}

func (p *pageStore) Load(id paged.PageID) (*paged.Page, error) {
	for i, found := range slices.Backward(p.catalog[:p.count]) {
		if found.keyset == p.keyset && found.id == id && (p.stored|p.added)&(1<<i) != 0 {
			p.loaded |= 1 << i
			return found.content, nil
		}
	}
	return nil, errMissing
}

func (p *pageStore) Add(stored []byte) (paged.PageID, error) {
	if p.decoded[string(stored)] == nil {
		p.decoded[string(stored)] = must(paged.DecodePage(stored))
	}
	p.last.Serial++
	p.catalog[p.count], p.added = page{p.keyset, p.last, p.decoded[string(stored)]}, p.added|1<<p.count
	p.count++
	return p.last, nil
}

func (s *pagesState) elapsed() time.Duration { return time.Duration(s.minute) * time.Minute }

func (s *pagesState) world() keyset.Environment {
	w := worldAt(s.elapsed())
	w.BytesMax = 1 << 20
	return w
}

// open decodes a state of a keyset. The pages that it adds get a writer that no other page has.
func (m *pages) open(s *pagesState, at int, stored string) *keyset.Keyset {
	store := &pageStore{disks: &s.disks, decoded: m.decoded, keyset: at, last: paged.PageID{Writer: uint64(s.count)}}
	if m.bug == namesReused {
		store.last.Writer = 0
	}
	if stored == "" {
		return &keyset.Keyset{Pages: store}
	}
	return must(keyset.Decode([]byte(stored), store))
}

// write stores a keyset, so the conditions of all rounds that have read it fail.
func (s *pagesState) write(at int, stored string) {
	s.keysets[at] = stored
	for i := range s.runners {
		if r := &s.runners[i]; at == 0 && r.written != "" && !r.creates {
			r.isStale = true
		}
	}
}

// copies are the keysets of a transaction, with only the keys that it has locked.
type copies [2]*keyset.Keyset

func (c copies) Find(key command.Key) *keyset.Keyset { return c[keysetOf(key.Name)] }
