package pass_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
	"github.com/ringd/ringd/storage/simstore"
	"github.com/ringd/ringd/vnode"
)

// housekeepingSite is a site that tidies up one object, "k", in a variant of the shared type.
type housekeepingSite struct {
	*site
	of replica.BucketType
}

func (w *world) keeper(name string, of replica.BucketType) housekeepingSite {
	k := housekeepingSite{w.site(name, 8), of}
	k.install(nil)
	return k
}

func variant(data crdt.Kind) replica.BucketType {
	t := shared
	t.Data.Kind, t.LastWriteWins = data, data == crdt.None
	return t
}

func (k housekeepingSite) install(heardUpTo map[string]time.Time) {
	e := vnode.DefaultConfig().Installed
	e.Ring, e.BucketTypes, e.HeardUpTo = k.ring, map[string]replica.BucketType{shared.Name: k.of}, heardUpTo
	k.vnodes.Step(k.now, []vnode.Event{e}, k.disk)
}

// restartOn starts the site, with new actors, on a copy of a disk.
func (k housekeepingSite) restartOn(disk *simstore.Store) {
	k.start(disk.Crash(disk.Unsynced()))
	k.install(nil)
}

// hear tells the site that the writes of all its linked sites have arrived.
func (k housekeepingSite) hear() { k.install(map[string]time.Time{shared.Name: k.now}) }

func (k housekeepingSite) write(w replica.Write) {
	k.t.Helper()
	k.now = k.now.Add(time.Second)
	if f, failed := k.ask(k.partition("k"), replica.Coordinate{Write: w, LastWriteWins: k.of.LastWriteWins}).(replica.Failure); failed {
		k.t.Fatal(f.Err)
	}
}

// tidy sweeps, verifies, and reaps often enough to fold and to remove what is folded.
func (k housekeepingSite) tidy() {
	expired := k.ask(k.partition("k"), replica.Expired{Limit: 100}).(replica.ExpiredAnswer)
	for i, key := range expired.Keys {
		k.write(k.of.Sweep(key, expired.Contexts[i]))
	}
	for range 2 {
		k.ask(k.partition("k"), replica.VerifyRecords{})
		k.ask(k.partition("k"), replica.Reap{Limit: 1000})
	}
}

// stored returns all that the site has of the type, and the keys of these objects.
func (k housekeepingSite) stored() (keys []replica.Key, objects []causal.Object) {
	a := k.ask(k.partition("k"), replica.Parts{Key: key("")}).(replica.PartsAnswer)
	for i, name := range a.Names {
		o, err := causal.DecodeObject(a.Objects[i])
		k.must(err)
		keys, objects = append(keys, key(name)), append(objects, o)
	}
	return keys, objects
}

func (k housekeepingSite) increment(delta int64) {
	id := causal.NewRequestID(k.now, [10]byte{1})
	k.write(replica.Write{Key: key(crdt.Record(id).Name("k")), Change: crdt.Assign, Value: crdt.AppendDelta(nil, delta), Request: id, Once: true})
}

func (k housekeepingSite) clear() {
	keys, objects := k.stored()
	for i, o := range objects {
		_, part, _ := crdt.CutObject(keys[i].Key)
		meta, err := crdt.RemovalMeta(part, o.Siblings)
		if k.must(err); o.Live() {
			k.write(replica.Write{Key: keys[i], Delete: true, Context: causal.Context{Seen: o.Context}, Meta: meta})
		}
	}
}

func (k housekeepingSite) count() (r crdt.Records) {
	keys, objects := k.stored()
	for i, o := range objects {
		if _, part, _ := crdt.CutObject(keys[i].Key); o.Live() || crdt.HasRemoval(o) {
			k.must(r.Add(part, o.Siblings))
		}
	}
	return r
}

// Three sites each take themselves for the home. Each increment is a bit of its own, so a count shows which ones it has.
func TestFoldingChangesNoCount(t *testing.T) {
	for seed := range uint64(60) {
		w, rng := newWorld(t), rand.New(rand.NewPCG(seed, 0))
		var sites [3]housekeepingSite
		var added, removed [len(sites)]int64
		for i := range sites {
			sites[i] = w.keeper(fmt.Sprint(i), variant(crdt.Counter))
		}
		check := func(step any) {
			for i, s := range sites {
				if got, want := s.count(), added[i]&^removed[i]; got.Value() != want || got.Empty() != (want == 0) {
					t.Fatalf("seed %d, step %v: site %d counts %b (empty: %v), want %b", seed, step, i, got.Value(), got.Empty(), want)
				}
			}
		}
		meet := func(i, j int) {
			sites[i].meet(sites[j].site)
			added[i], removed[i] = added[i]|added[j], removed[i]|removed[j]
			added[j], removed[j] = added[i], removed[i]
		}
		for step := range 50 {
			switch i := rng.IntN(len(sites)); rng.IntN(10) {
			case 0, 1, 2:
				sites[i].increment(1 << step)
				added[i] |= 1 << step
			case 3:
				sites[i].clear()
				removed[i] = added[i]
			case 4, 5:
				meet(i, (i+1)%len(sites))
			case 6:
				sites[i].restartOn(sites[i].disk)
			default:
				w.now = w.now.Add(time.Duration(rng.IntN(120)) * time.Minute)
				sites[i].tidy()
			}
			check(step)
		}
		meet(0, 1)
		meet(1, 2)
		sites[2].clear()
		removed[2] = added[2]
		for range 2 {
			meet(2, 1)
			meet(1, 0)
			w.now = w.now.Add(3 * retention)
			for _, s := range sites {
				s.tidy()
			}
		}
		check("last")
		for i, s := range sites {
			if _, objects := s.stored(); len(objects) != 1 || objects[0].Live() {
				t.Fatalf("seed %d: site %d keeps %+v, want only the tombstone of the sum", seed, i, objects)
			}
		}
	}
}

// A site that is back from old disks folds before it hears of its own later increments.
func TestFoldingOnOldDisks(t *testing.T) {
	w := newWorld(t)
	home, other := w.keeper("home", variant(crdt.Counter)), w.keeper("other", variant(crdt.Counter))
	home.increment(1)
	old := home.disk
	home.restartOn(old)
	home.increment(10)
	home.meet(other.site)
	home.restartOn(old)
	home.increment(100)
	w.now = w.now.Add(3 * retention)
	home.tidy()
	home.meet(other.site)
	for _, s := range []housekeepingSite{home, other} {
		if got := s.count(); got.Value() != 111 {
			t.Errorf("site %s counts %d, want 111", s.name, got.Value())
		}
	}
}

// The island "near" is linked with the hub alone, so it forgets while "away" is away.
func TestOlderWriteLosesHoweverLate(t *testing.T) {
	for name, end := range map[string]func(housekeepingSite){
		"deletion": func(k housekeepingSite) { k.write(replica.Write{Key: key("k"), Delete: true}) },
		"expiry": func(k housekeepingSite) {
			k.write(replica.Write{Key: key("k"), Value: []byte("newer"), Expiry: k.now.Add(time.Minute).UnixMilli()})
		},
	} {
		t.Run(name, func(t *testing.T) {
			w, of := newWorld(t), variant(crdt.None)
			hub, near, away := w.keeper("hub", of), w.keeper("near", of), w.keeper("away", of)
			hub.hear()
			away.write(replica.Write{Key: key("k"), Value: []byte("older")})
			end(near)
			for range 2 {
				near.meet(hub.site)
				w.now = w.now.Add(3 * retention)
				near.hear()
				near.tidy()
				hub.tidy()
			}
			if _, objects := near.stored(); len(objects) > 0 {
				t.Fatalf("a site whose links are healthy keeps %+v", objects)
			}
			for range 2 {
				away.meet(hub.site)
				near.meet(hub.site)
			}
			for _, s := range []housekeepingSite{hub, near, away} {
				if shown := of.Shown(s.read("k"), w.now.UnixMilli()); shown.Live() {
					t.Errorf("site %s shows %+v", s.name, shown.Siblings)
				}
			}
			w.now = w.now.Add(3 * retention)
			hub.install(nil) // its links are ended
			hub.tidy()
			if _, objects := hub.stored(); len(objects) > 0 {
				t.Errorf("a site without links keeps %+v", objects)
			}
		})
	}
}

// A counter expires at one site, while an increment at the other has prolonged it.
func TestSweepWaitsForAWriteThatProlongs(t *testing.T) {
	w, part := newWorld(t), key(crdt.Part{}.Name("k"))
	east, west := w.keeper("east", variant(crdt.Counter)), w.keeper("west", variant(crdt.Counter))
	increment := func(k housekeepingSite, delta int64, ttl time.Duration) {
		k.write(replica.Write{Key: part, Change: crdt.Increment, Value: crdt.AppendDelta(nil, delta), Expiry: w.now.Add(ttl).UnixMilli()})
	}
	east.hear()
	increment(east, 1, time.Hour)
	w.now = w.now.Add(time.Hour / 2)
	increment(west, 10, time.Hour)
	w.now = w.now.Add(3 * time.Hour / 4)
	east.tidy()
	east.meet(west.site)
	_, objects := east.stored()
	if sum, err := crdt.Count(objects[0], w.now.UnixMilli()); err != nil || sum.Value() != 11 {
		t.Errorf("the counter is %d, %v, want 11", sum.Value(), err)
	}
	w.now = w.now.Add(time.Hour)
	east.hear()
	east.tidy()
	if _, objects := east.stored(); objects[0].Live() {
		t.Error("the counter is not swept although all writes have arrived")
	}
}
