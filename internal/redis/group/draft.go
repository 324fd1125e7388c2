package group

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/ringd/ringd/internal/format/resp"
	"github.com/ringd/ringd/internal/redis/command"
	"github.com/ringd/ringd/internal/redis/value"
)

// World is what commands depend on, besides their keys.
type World struct {
	// Keys expire by Earliest, and a TTL counts from Latest. The true time lies between the two.
	Earliest, Latest time.Time
	// Seed is a random number.
	Seed uint64
	// BytesMax bounds the entries of a group.
	BytesMax int
	// Eval runs scripts.
	Eval func(*command.Execution, command.Script) (resp.Reply, error)
	// IsTimeUp reports whether further commands would delay the answers to the earlier ones for too long. Nil means never.
	IsTimeUp func() bool
}

func (w *World) isTimeUp() bool { return w.IsTimeUp != nil && w.IsTimeUp() }

// Groups is where a Draft finds keys.
type Groups interface {
	// Find returns the group of a key, or nil if the commands can't have that key.
	Find(command.Key) *Group
}

// Only returns Groups that have one group.
func Only(id ID, g *Group) Groups { return only{id, g} }

type only struct {
	id    ID
	group *Group
}

func (o only) Find(key command.Key) *Group {
	if o.id.Has(key) {
		return o.group
	}
	return nil
}

// A Draft is the command.Keyspace over groups. It changes them in place, and can take that back.
type Draft struct {
	World
	Groups Groups

	// undo has each key that was written, once. IsWritten has the same keys, but is only made for a second write.
	undo      []overwritten
	isWritten map[command.Key]bool
	growth    int // of all groups together

	blocker *intent // that has refused the last access
	isSlow  bool    // a script has taken too long for Try
}

// overwritten is an entry as it was before a write.
type overwritten struct {
	key    command.Key
	group  *Group
	before Entry
}

// errOutOfReach stops commands at a key that is in another group, is locked, or has to be removed first because it has expired.
var errOutOfReach = errors.New("the commands need a key that is out of reach")

// draw returns a number that nobody has drawn before.
func (d *Draft) draw() uint64 {
	d.Seed++
	return d.Seed
}

// read returns the entry of a key, or nil if it has none.
func (d *Draft) read(key command.Key) (*Entry, error) {
	g := d.Groups.Find(key)
	if g == nil {
		return nil, errOutOfReach
	}
	i, exists := search(g.entries, key.Name)
	if holder := g.holderOf(key.Name); exists && g.entries[i].hasExpired(d.Earliest.UnixMilli()) || holder != nil && holder.Claim.changes(key.Name) {
		d.blocker = holder
		return nil, errOutOfReach
	}
	if !exists {
		return nil, nil
	}
	return &g.entries[i], nil
}

// Get implements command.Keyspace.
func (d *Draft) Get(key command.Key) (command.Entry, error) {
	e, err := d.read(key)
	if e == nil || !e.HasValue() {
		return command.Entry{}, err
	}
	if e.decoded == nil {
		if e.decoded, err = value.Decode(e.encoded); err != nil {
			return command.Entry{}, command.OwnRefusal("ERR " + err.Error())
		}
	}
	return command.Entry{Value: e.decoded, ExpiresAt: e.ExpiresAt}, nil
}

// Apply implements command.Keyspace.
func (d *Draft) Apply(changes []command.Change) error {
	first, bytesBefore := len(d.undo), make(map[*Group]int)
	if len(changes) > 1 { // in another order, each new key would move many entries of its group
		changes = slices.SortedFunc(slices.Values(changes), func(a, b command.Change) int { return strings.Compare(a.Name, b.Name) })
	}
	for _, c := range changes {
		g := d.Groups.Find(c.Key)
		if g == nil {
			return errOutOfReach
		}
		if d.blocker = g.holderOf(c.Name); d.blocker != nil {
			return errOutOfReach
		}
		if _, ok := bytesBefore[g]; !ok {
			bytesBefore[g] = g.bytes
		}
		after := Entry{Name: c.Name}
		if c.Value != nil {
			after.Stamp, after.ExpiresAt, after.decoded = d.draw(), c.ExpiresAt, c.Value
		}
		d.undo = append(d.undo, overwritten{c.Key, g, g.Entry(c.Name)})
		// The remaining changes can free at most the bytes that the group had before.
		if g.Put(after); g.bytes-bytesBefore[g] > max(d.BytesMax, bytesBefore[g]) {
			break
		}
	}
	growth := d.growth
	for g, before := range bytesBefore {
		if growth += g.bytes - before; g.bytes > before && g.promisedBytes() > d.BytesMax {
			d.undoFrom(first)
			return command.TooLarge(d.BytesMax)
		}
	}
	d.growth = growth
	if d.dropRewrites(first); d.growth > max(CallBytesMax, d.BytesMax) {
		return ErrTooMuch
	}
	return nil
}

// dropRewrites removes those of undo[first:] whose keys were written before. A MULTI may make thousands of versions of a large value.
func (d *Draft) dropRewrites(first int) {
	if first == 0 {
		return
	}
	if d.isWritten == nil {
		d.isWritten, first = make(map[command.Key]bool), 0
	}
	kept := d.undo[:first]
	for _, u := range d.undo[first:] {
		if !d.isWritten[u.key] {
			d.isWritten[u.key], kept = true, append(kept, u)
		}
	}
	d.undo = kept
}

// Growth returns by how many bytes the changes have made the groups larger.
func (d *Draft) Growth() int { return max(d.growth, 0) }

// NeverFits reports whether the arguments of a command alone would make a group larger than bytesMax. That is 0 if it is unknown.
func NeverFits(row *command.Row, args []string, bytesMax int) bool {
	if row.Name != "mset" || bytesMax == 0 || len(args)*entryOverhead < bytesMax || len(args)%2 == 0 {
		return row.NeverFits(args, bytesMax)
	}
	isCounted, bytesOf := map[string]bool{}, map[string]int{}
	for i := len(args) - 2; i > 0; i -= 2 { // the last value of a key is the one that stays
		if name, tag := args[i], TagOf(args[i]); tag != name && !isCounted[name] {
			isCounted[name] = true
			if bytesOf[tag] += entryOverhead + len(name) + len(args[i+1]); bytesOf[tag] > bytesMax {
				return true
			}
		}
	}
	return false
}

// TooLargeText says that a group would outgrow its limit.
func TooLargeText(bytesMax int) string {
	return strings.TrimPrefix(string(command.TooLarge(bytesMax)), "ERR ")
}

// Undo takes back all changes.
func (d *Draft) Undo() {
	d.undoFrom(0)
	d.keep()
}

// keep makes the changes final.
func (d *Draft) keep() { d.undo, d.isWritten, d.growth = d.undo[:0], nil, 0 }

func (d *Draft) undoFrom(first int) {
	for _, u := range slices.Backward(d.undo[first:]) {
		u.group.Put(u.before)
	}
	d.undo = d.undo[:first]
}

// Writes returns what has become of the keys that were written, sorted by name in each group.
func (d *Draft) Writes() map[ID][]Entry {
	writes := make(map[ID][]Entry)
	for _, u := range d.undo {
		id := Of(u.key)
		writes[id] = append(writes[id], u.group.Entry(u.key.Name))
	}
	for _, entries := range writes {
		slices.SortFunc(entries, func(a, b Entry) int { return strings.Compare(a.Name, b.Name) })
	}
	return writes
}
