package keyset

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/paged"
	"github.com/ringd/ringd/internal/format/resp"
)

// Environment holds the inputs of commands other than their keys: time, randomness and limits.
type Environment struct {
	// Earliest and Latest bound the current time, allowing for clock uncertainty. Expiry is checked
	// against Earliest, and new TTLs count from Latest.
	Earliest, Latest time.Time
	// Seed is a random number from which each Entry.Stamp and the commands' random seeds are derived.
	Seed uint64
	// BytesMax limits individual key names and elements.
	BytesMax int
	// Eval runs scripts.
	Eval func(*command.Execution, command.EvalArgs) (resp.Reply, error)
	// IsTimeUp reports whether execution should stop, so that commands already executed don't wait too
	// long for their replies. If it is nil, there is no time limit.
	IsTimeUp func() bool
}

func (w *Environment) isTimeUp() bool { return w.IsTimeUp != nil && w.IsTimeUp() }

// A Finder gives a Draft access to the keysets that hold its keys.
type Finder interface {
	// Find returns the keyset of a key, or nil if the commands can't access that key.
	Find(command.Key) *Keyset
}

// Only returns a Finder that finds only g, the keyset with the given id.
func Only(id ID, g *Keyset) Finder { return singleKeyset{id, g} }

type singleKeyset struct {
	id     ID
	keyset *Keyset
}

func (o singleKeyset) Find(key command.Key) *Keyset {
	if o.id.Has(key) {
		return o.keyset
	}
	return nil
}

// A Draft implements command.Keyspace on top of keysets. It changes them in place, and can undo the
// changes.
type Draft struct {
	Environment
	Keysets Finder

	// undo holds the previous entry of each written key. isWritten is the set of those keys, and is
	// allocated only on the second write.
	undo      []undoRecord
	isWritten map[command.Key]bool
	growth    int // bytes added to all keysets together

	blocker     *intent // the transaction lock that blocked the last access
	slowScripts int     // the number of scripts that timed out in Try
	round       *Round  // the Round (execution of batches) that uses this draft, or nil
}

// undoRecord is an entry as it was before a write.
type undoRecord struct {
	key    command.Key
	keyset *Keyset
	before Entry
}

// after returns the key's current entry. It needs to search only the in-memory entries, because a
// write moves its key there.
func (u *undoRecord) after() Entry {
	if i, exists := search(u.keyset.entries, u.key.Name); exists {
		return u.keyset.entries[i]
	}
	return Entry{Name: u.key.Name}
}

// errOutOfReach aborts commands that access a key that the draft can't serve: the key is in another
// keyset, is locked, or has expired but is not yet removed.
var errOutOfReach = errors.New("executing commands: a key is locked, has expired, or has another hash tag")

// nextSeed returns a fresh number for use as an Entry.Stamp or a random seed.
func (d *Draft) nextSeed() uint64 {
	d.Seed++
	return d.Seed
}

// read returns the entry of a key, or nil if it has none.
func (d *Draft) read(key command.Key) (e *Entry, err error) {
	g := d.Keysets.Find(key)
	if g == nil {
		return nil, errOutOfReach
	}
	if i, exists := search(g.entries, key.Name); exists {
		e = &g.entries[i]
	} else if g.shelf.Len() > 0 {
		if e, err = d.readShelf(g, key.Name); err != nil {
			return nil, err
		}
	}
	holder := g.holderOf(key.Name)
	hasExpired := e != nil && e.hasExpired(d.Earliest.UnixMilli())
	hasStagedWrite := holder != nil && holder.Claim.changes(key.Name)
	if hasExpired || hasStagedWrite {
		d.blocker = holder
		return nil, errOutOfReach
	}
	return e, nil
}

// readShelf looks name up on g's shelf (its map of keys stored in pages). It returns a copy of the
// entry, or nil if there is none.
func (d *Draft) readShelf(g *Keyset, name string) (_ *Entry, err error) {
	defer paged.Catch(&err)
	e := g.shelved(name)
	if e.isMissing() {
		return nil, nil
	}
	if d.round != nil && d.round.removeIfExpired(e) {
		return nil, nil
	}
	return &e, nil
}

// Get implements command.Keyspace.
func (d *Draft) Get(key command.Key) (command.Entry, error) {
	e, err := d.read(key)
	if e == nil || !e.HasValue() {
		return command.Entry{}, err
	}
	if e.decoded == nil {
		e.decoded, err = e.valueIn(d.Keysets.Find(key).Pages)
		if err != nil {
			return command.Entry{}, command.OwnRefusal("ERR " + err.Error())
		}
	}
	return command.Entry{Value: e.decoded, ExpiresAt: e.ExpiresAt}, nil
}

// Apply implements command.Keyspace.
func (d *Draft) Apply(changes []command.Change) error {
	first := len(d.undo)
	if len(changes) > 1 { // sort, because inserting keys out of order would shift many entries each time
		changes = slices.SortedFunc(slices.Values(changes), func(a, b command.Change) int {
			return strings.Compare(a.Name, b.Name)
		})
	}
	growth, err := d.write(changes)
	if err != nil {
		d.undoFrom(first)
		return err
	}
	d.growth += growth
	d.dropRewrites(first)
	if d.growth > max(CallBytesMax, d.BytesMax) {
		return ErrTooMuch
	}
	return nil
}

// write applies changes until one fails. It returns the number of bytes by which the encoded keysets
// grew.
func (d *Draft) write(changes []command.Change) (growth int, err error) {
	defer paged.Catch(&err)
	added := make(map[*Keyset]int)
	for _, c := range changes {
		g := d.Keysets.Find(c.Key)
		if g == nil {
			return 0, errOutOfReach
		}
		d.blocker = g.holderOf(c.Name)
		if d.blocker != nil {
			return 0, errOutOfReach
		}
		before, after := g.Entry(c.Name), Entry{Name: c.Name}
		if c.Value != nil {
			after.Stamp = d.nextSeed()
			after.ExpiresAt = c.ExpiresAt
			after.decoded = c.Value
		}
		g.putOne(after)
		d.undo = append(d.undo, undoRecord{c.Key, g, before})
		growth += after.size() - before.size()
		added[g] += after.weight() - before.weight()
	}
	for g, bytes := range added {
		if bytes > 0 && !g.hasRoomFor(0) {
			return 0, errKeysetTooLarge
		}
	}
	return growth, nil
}

// dropRewrites removes the records in undo[first:] whose keys already have an undo record.
// Otherwise a MULTI could keep thousands of versions of a large value in memory.
func (d *Draft) dropRewrites(first int) {
	if first == 0 {
		return
	}
	if d.isWritten == nil {
		d.isWritten = make(map[command.Key]bool)
		first = 0
	}
	kept := d.undo[:first]
	for _, u := range d.undo[first:] {
		if !d.isWritten[u.key] {
			d.isWritten[u.key] = true
			kept = append(kept, u)
		}
	}
	d.undo = kept
}

// Growth returns the net number of bytes that the draft has added to its keysets, or 0 if they
// shrank.
func (d *Draft) Growth() int { return max(d.growth, 0) }

// CheckQuotas returns the first error of check for a database in which a write of the draft needs quota.
func (d *Draft) CheckQuotas(check func(db int) error) error {
	for _, u := range d.undo {
		if err := check(u.key.DB); err != nil && needsQuota(u.before, u.after()) {
			return err
		}
	}
	return nil
}

// Undo rolls back all of the draft's changes.
func (d *Draft) Undo() {
	d.undoFrom(0)
	d.keep()
}

// Nested returns a draft whose changes come after those of d, and can be undone by themselves. The
// caller must undo them, or pass the draft to d.Absorb, before it uses d again.
func (d *Draft) Nested() *Draft { return &Draft{Environment: d.Environment, Keysets: d.Keysets} }

// Absorb makes the changes of a nested draft part of d.
func (d *Draft) Absorb(nested *Draft) {
	first := len(d.undo)
	d.undo = append(d.undo, nested.undo...)
	d.dropRewrites(first)
	d.growth += nested.growth
	d.Seed = nested.Seed
}

// keep makes the changes final.
func (d *Draft) keep() {
	d.undo = d.undo[:0]
	d.isWritten = nil
	d.growth = 0
}

func (d *Draft) undoFrom(first int) {
	for _, u := range slices.Backward(d.undo[first:]) {
		u.keyset.put(u.before)
	}
	d.undo = d.undo[:first]
}

// Writes returns the new entries of the written keys, by keyset and sorted by name.
func (d *Draft) Writes() map[ID][]Entry {
	writes := make(map[ID][]Entry)
	for _, u := range d.undo {
		id := Of(u.key)
		writes[id] = append(writes[id], u.after())
	}
	for _, entries := range writes {
		slices.SortFunc(entries, compareNames)
	}
	return writes
}
