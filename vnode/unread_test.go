package vnode_test

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode"
)

// withVersions returns an owner that has no cache, and a complete table of versions.
func withVersions(t *testing.T, hashBits int) *bench {
	b := newOwner(t)
	b.config.VersionBytes, b.config.VersionHashBits = 1<<20, hashBits
	b.crash()
	b.do(get("none"))
	return b
}

// newCoordinator returns another owner, whose actors differ from those of every bench with another number.
func newCoordinator(t *testing.T, number uint64) *bench {
	b := newOwner(t)
	b.actors = number << 20
	return b
}

// overwrite has b coordinate a write that replaces all siblings, and returns the message for the other owners.
func (b *bench) overwrite(m replica.Coordinate) replica.Store {
	m.LastWriteWins = true
	return b.replicate(m)
}

// replicate has b coordinate a write, and returns the message for the other owners.
func (b *bench) replicate(m replica.Coordinate) replica.Store {
	p := b.do(m).(replica.Prepared)
	return replica.Store{Key: m.Write.Key, Object: p.Object, Replaces: p.Replaces}
}

// recordReads counts the reads of objects' records.
type recordReads struct {
	storage.Reader
	n int
}

func (r *recordReads) Get(key []byte) ([]byte, error) {
	if storage.IsDataKey(key) {
		r.n++
	}
	return r.Reader.Get(key)
}

func confirm(key string) replica.Read { return replica.Read{Key: keyNamed(key), MayOmitContext: true} }

func TestOwnerStoresAndConfirmsWithoutReading(t *testing.T) {
	from, b := newCoordinator(t, 1), withVersions(t, 0)
	reads := &recordReads{Reader: b.disk}
	b.reader = reads
	for _, ttl := range []time.Duration{0, 0, time.Hour, 2 * time.Hour, 0, time.Minute} {
		m := set("k", "v")
		if ttl > 0 {
			m.Write.Expiry = b.now.Add(ttl).UnixMilli()
		}
		store := from.overwrite(m)
		b.answers(store, replica.StoreAnswer{Durable: true, Changed: true})
		b.answers(confirm("k"), replica.ReadAnswer{Digest: from.do(get("k")).(replica.ReadAnswer).Digest, OmitsContext: true})
		entries, _ := b.records(storage.ExpiryRange(uint32(partition), 1<<60))
		b.equal("entries in the expiry index", len(entries), min(1, int(ttl/time.Minute)))
	}
	b.equal("reads", reads.n, 0)
	b.equal("sums", b.status().Roots, from.status().Roots)
}

func TestCachedRecordIsConfirmedByItsDigest(t *testing.T) {
	b := withVersions(t, 0)
	b.config.CacheBytes = 1 << 20
	b.crash()
	b.do(get("none"))
	b.do(set("k", "v"))
	whole := b.do(get("k")).(replica.ReadAnswer)
	b.answers(confirm("k"), replica.ReadAnswer{Digest: whole.Digest, Seen: whole.Seen, OmitsContext: true})
}

func TestConfirmationWaitsForTheSync(t *testing.T) {
	from, b := newCoordinator(t, 1), withVersions(t, 0)
	b.do(from.overwrite(set("k", "1")))
	b.equal("answers to the store", len(b.step(request("w", from.overwrite(set("k", "2"))))), 0)
	b.equal("answers to the read", len(b.step(request("r", confirm("k")))), 0)
	b.equal("answers after the sync", len(b.sync()), 2)
}

func TestDamagedRecordIsNotConfirmed(t *testing.T) {
	b := withVersions(t, 0)
	b.do(set("k", "v"))
	b.corrupt(diskKey(testKey("k")))
	b.refuses(replica.KindCorrupt, get("k"), confirm("k"))
}

func TestLostRecordIsNotConfirmed(t *testing.T) {
	b := withVersions(t, 0)
	b.do(set("k", "v"))
	b.loseWhileRunning(testKey("k"))
	b.equal("the digest", b.do(confirm("k")).(replica.ReadAnswer).Digest, causal.Object{}.Digest())
}

// Two coordinators write all kinds of objects. Their messages are lost, delayed and repeated on the way to two owners, of
// which only one has a table of versions. Both owners must give the same answers, and store the same bytes.
func TestVersionsChangeNothingButReads(t *testing.T) {
	for _, hashBits := range []int{2, 0} {
		rng := rand.New(rand.NewPCG(1, uint64(hashBits)))
		coordinators := []*bench{newCoordinator(t, 1), newCoordinator(t, 2)}
		with, without := withVersions(t, hashBits), newOwner(t)
		for _, b := range []*bench{with, without} {
			b.config.FetchesMax = 0 // otherwise a request that needs no read would overtake others
			b.actors = 0
			b.crash()
			b.do(get("none"))
		}
		var late []replica.Message
		for i := range 600 {
			var events []vnode.Event
			for range 1 + rng.IntN(3) {
				from := coordinators[rng.IntN(8)/7]
				m := set(fmt.Sprint(i/100, "-", rng.IntN(4)), [...]string{"", largeValue, "a", "b", "c", "d", "e", "f"}[rng.IntN(8)])
				m.Write.Expiry = int64(rng.IntN(3)) * (from.now.UnixMilli() + 1000)
				if rng.IntN(200) == 0 {
					m = setOnce(m, from.now)
					m.Write.Request[15] = byte(i)
				}
				m.LastWriteWins = rng.IntN(6) > 0
				store := from.replicate(m)
				sent := []replica.Message{store}
				switch rng.IntN(12) {
				case 0:
					late, sent = append(late, store), nil
				case 1:
					sent, late = append(sent, late...), sent
				case 2: // as if a session had shown that the write was replaced
					sent = []replica.Message{replica.AddSeen{Incarnation: with.status().Incarnation, Seen: from.status().Seen}, store}
				}
				for _, c := range coordinators {
					if rng.IntN(4) > 0 {
						c.do(store)
					}
				}
				for _, m := range sent {
					events = append(events, request("r", m))
				}
			}
			got, want := with.stepAndSync(events), without.stepAndSync(events)
			if !reflect.DeepEqual(got, want) || !reflect.DeepEqual(with.contents(), without.contents()) {
				t.Fatalf("%d bits, step %d: the owners differ after %+v: answers %+v and %+v", hashBits, i, events, got, want)
			}
			if err := with.machine.CheckVersions(with.disk); err != nil {
				t.Fatal(err)
			}
		}
		if u := with.machine.VersionUsage(); u.Stores < 50 {
			t.Errorf("%d bits: few stores did without a read: %+v", hashBits, u)
		}
	}
}

// stepAndSync returns the answers to the requests of one step.
func (b *bench) stepAndSync(events []vnode.Event) []replica.Message {
	answers := b.step(events...)["r"]
	for len(b.open) > 0 {
		answers = append(answers, b.sync()["r"]...)
	}
	return answers
}

// contents returns all that is on the disk.
func (b *bench) contents() (keysAndValues []string) {
	if err := b.disk.Scan([]byte{0}, []byte{0xff}, func(k, v []byte) bool {
		keysAndValues = append(keysAndValues, string(k), string(v))
		return true
	}); err != nil {
		b.t.Fatal(err)
	}
	return keysAndValues
}

func TestSeenUsage(t *testing.T) {
	b := newOwner(t)
	seen := causal.Vector{{Actor: 1<<32 | 3, Counter: 1}, {Actor: 2<<32 | 3, Counter: 1}}
	for range 2 {
		b.do(replica.AddSeen{From: other, Incarnation: b.status().Incarnation, Seen: seen})
		b.equal("the usage", b.machine.SeenUsage(), vnode.SeenUsage{EntriesMax: 2, Growths: 1})
	}
	b.crash()
	b.do(get("k"))
	b.equal("the usage after a start", b.machine.SeenUsage(), vnode.SeenUsage{EntriesMax: 2})
}

func TestReadOmitsLongSeenVector(t *testing.T) {
	b := withVersions(t, 0)
	b.do(set("k", "v"))
	ballots := causal.Ballots{Accepted: 7}.Vector(3)
	b.do(replica.AddSeen{From: other, Incarnation: b.status().Incarnation, Seen: ballots})
	for actors := 1; actors <= b.config.SeenEntries+1; actors++ {
		isLong := actors > b.config.SeenEntries
		for _, read := range []replica.Read{get("k"), confirm("k"), get("absent")} {
			whole := b.do(read).(replica.ReadAnswer)
			b.equal("entries of the whole vector", len(whole.Seen), actors+len(ballots))
			want := whole
			if isLong {
				want.Seen, want.OmitsSeen = ballots, true
			}
			read.MayOmitSeen = true
			b.answers(read, want)
		}
		further := causal.Vector{{Actor: causal.Actor(actors)<<32 | 3, Counter: 1}}
		b.do(replica.AddSeen{From: other, Incarnation: b.status().Incarnation, Seen: further})
	}
}
