package store

import (
	"maps"
	"slices"
	"time"

	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/replica/causal"
)

// A snapshot is a consistent view of several key keysets. A keyset is one Redis key, or all keys with
// the same hash tag.
type snapshot map[keyset.ID]*keyset.Keyset

// Find implements keyset.Finder.
func (s snapshot) Find(key command.Key) *keyset.Keyset { return s[keyset.Of(key)] }

// fromSnapshot executes a read-only call on a consistent snapshot of its keys. It falls back on a
// locking transaction if it can't get one, for example because the keys keep changing.
func (p *activeCall) fromSnapshot() (keyset.Result, error) {
	world, err := p.store.world()
	if err != nil {
		return keyset.Result{}, err
	}
	if p.call.IsJoined { // a keyset that does not answer must leave time for the reads of the others
		p.deadline = earlier(p.deadline, p.began.Add(groupWaitMax))
	}
	memory := newReservation(p.store.callsMemory)
	keysets, err := p.snap(slices.Collect(maps.Keys(byKeyset(p.call.plan.keys))), world.Earliest, &memory)
	world.IsTimeUp = timeLimit(tryFor) // restart the time limit, to exclude the reads
	draft := keyset.Draft{Environment: world, Keysets: keysets}
	result := draft.Try(p.call.DB, &p.step, keyset.CallBytesMax)
	memory.Release()
	if err != nil || isFinal(result) {
		return result, err
	}
	return p.transact()
}

// snap takes a snapshot by reading the keysets twice. A keyset whose version is unchanged had that
// state for the whole time in between. If exactly one keyset changed, snap rereads it, and then
// checks the others again. If more changed, it returns an empty snapshot.
func (p *activeCall) snap(ids []keyset.ID, now time.Time, memory *memoryReservation) (snapshot, error) {
	keysets, versions := make([]*keyset.Keyset, len(ids)), make([]causal.Ballot, len(ids))
	load := func(i int) (err error) {
		keysets[i], versions[i], err = p.loadUnexpired(ids[i], now, memory)
		return err
	}
	hasChanged := make([]bool, len(ids))
	compare := func(i int) error {
		found, err := p.store.read(ids[i].Key(), p.stepDeadline())
		hasChanged[i] = found.version() != versions[i]
		return err
	}
	err := p.store.each(len(ids), load)
	if err == nil && len(ids) > 1 {
		err = p.store.each(len(ids), compare)
	}
	if hot := slices.Index(hasChanged, true); err == nil && hot >= 0 && !slices.Contains(hasChanged[hot+1:], true) {
		if err = load(hot); err == nil {
			err = p.store.each(len(ids), compare)
		}
		hasChanged[hot] = false
	}
	if err != nil || slices.Contains(hasChanged, true) || time.Since(p.began) > keyset.BatchLife {
		// Equal versions prove nothing after keyset.BatchLife: a keyset could have been created and
		// deleted between two reads that far apart. See keyset.Keyset.ExpiresAt.
		return nil, err
	}
	all := make(snapshot, len(ids))
	for i, id := range ids {
		all[id] = keysets[i]
	}
	return all, nil
}

// loadUnexpired reads the given keyset. If it holds expired keys, loadUnexpired asks the owner to
// remove them and reads it again. That is cheaper than falling back on a transaction.
func (p *activeCall) loadUnexpired(
	id keyset.ID, now time.Time, memory *memoryReservation,
) (*keyset.Keyset, causal.Ballot, error) {
	for isTidied := false; ; isTidied = true {
		found, err := p.store.read(id.Key(), p.stepDeadline())
		if err != nil {
			return nil, 0, err
		}
		g, err := p.store.decode(id, found, memory)
		if err != nil {
			return nil, 0, err
		}
		if isTidied || !g.HasExpired(now) {
			return g, found.version(), memory.grow(len(found.value))
		}
		if _, err := p.store.take(id, keyset.Step{}, p.stepDeadline()); err != nil {
			return nil, 0, err
		}
	}
}

// byKeyset splits keys by the key keyset that stores them. Each keyset's key names are sorted and have
// no duplicates.
func byKeyset(keys []command.Key) map[keyset.ID][]string {
	names := make(map[keyset.ID][]string)
	for _, key := range keys {
		id := keyset.Of(key)
		names[id] = append(names[id], key.Name)
	}
	for id, some := range names {
		slices.Sort(some)
		names[id] = slices.Compact(some)
	}
	return names
}
