package command

import "github.com/ringd/ringd/internal/feature/redis/value"

// BufferedKeyspace is a [Keyspace] that buffers its changes until they are committed.
type BufferedKeyspace struct {
	// Base is the underlying keyspace. It serves reads of keys that have no buffered change.
	Base Keyspace

	changes   []Change
	positions map[Key]int // each key's index in changes; omits the first key, so that one key needs no map
	bytes     int
}

// Get implements [Keyspace].
func (d *BufferedKeyspace) Get(key Key) (Entry, error) {
	if i, found := d.find(key); found {
		return d.changes[i].Entry, nil
	}
	return d.Base.Get(key)
}

// Apply implements [Keyspace].
func (d *BufferedKeyspace) Apply(changes []Change) error {
	for _, change := range changes {
		d.add(change)
	}
	return nil
}

// Size returns the size in bytes of the changed keys and their values. It excludes the parts of
// large values that are stored separately, in pages.
func (d *BufferedKeyspace) Size() int { return d.bytes }

// Commit applies all changes to the base, in one call.
func (d *BufferedKeyspace) Commit() error {
	if len(d.changes) == 0 {
		return nil
	}
	return d.Base.Apply(d.changes)
}

func (d *BufferedKeyspace) find(key Key) (position int, found bool) {
	position = d.positions[key]
	return position, len(d.changes) > 0 && d.changes[position].Key == key
}

func (d *BufferedKeyspace) add(change Change) {
	d.bytes += change.size()
	if i, found := d.find(change.Key); found {
		d.bytes -= d.changes[i].size()
		d.changes[i] = change
		return
	}
	if len(d.changes) > 0 {
		if d.positions == nil {
			d.positions = map[Key]int{}
		}
		d.positions[change.Key] = len(d.changes)
	}
	d.changes = append(d.changes, change)
}

func (c Change) size() int {
	if !c.exists() {
		return len(c.Name)
	}
	return len(c.Name) + value.Held(c.Value)
}
