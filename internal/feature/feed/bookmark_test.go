package feed

import (
	"context"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

// vectors is a feed whose partitions have only what a base needs of them. The last three actors of each are alive.
type vectors struct {
	*streamOf
	t      *testing.T
	source Source
	random *rand.Rand
	actors [][]causal.Entry
	stored []replica.Write
}

func newVectors(t *testing.T, partitions, crashes int) *vectors {
	source := testSource
	source.Partitions = partitions
	v := &vectors{
		streamOf: &streamOf{store: newStoreFor(source)}, t: t, source: source,
		random: rand.New(rand.NewPCG(1, 2)), actors: make([][]causal.Entry, partitions),
	}
	v.onWrite = func(w replica.Write) { v.stored = append(v.stored, w) }
	for range 3 + crashes {
		v.crash()
	}
	return v
}

func (v *vectors) crash() {
	for p := range v.actors {
		v.actors[p] = append(v.actors[p], causal.Entry{Actor: causal.Actor(v.random.Uint64()), Counter: 1 + v.random.Uint64N(1e6)})
	}
}

// write makes up to so many changes at each owner of each partition.
func (v *vectors) write(most uint64) {
	for _, actors := range v.actors {
		for i := len(actors) - 3; i < len(actors); i++ {
			actors[i].Counter += v.random.Uint64N(most + 1)
		}
	}
}

func (v *vectors) present(p ring.PartitionID) replica.Position {
	now := time.Now()
	return replica.Position{Told: slices.SortedFunc(slices.Values(v.actors[p]), byActor), At: now.UnixMilli(), Until: now.Add(v.source.Feed.Retention).UnixMilli()}
}

func (v *vectors) Changes(_ context.Context, p ring.PartitionID, _ replica.Changes) (quorum.Changes, error) {
	return quorum.Changes{Next: v.present(p)}, nil
}

func (v *vectors) now() (at []replica.Position) {
	for _, p := range v.source.all() {
		at = append(at, v.present(p))
	}
	return at
}

func (v *vectors) newMember() *PositionBaseStore { return &PositionBaseStore{Backend: v, Cluster: v} }

// through returns what a member that knows no base makes of the short position. That must cover no more than at.
func (v *vectors) through(m *ShortPositionCodec, at []replica.Position) []replica.Position {
	v.t.Helper()
	short := m.Shorten(v.t.Context(), at)
	got, err := v.newMember().NewBookmark(v.source).Expand(v.t.Context(), short)
	if err != nil || len(short) > shortBytesMax {
		v.t.Fatalf("a short position of %d bytes: %v", len(short), err)
	}
	for p := range at {
		if !at[p].Told.Dominates(got[p].Told) || !at[p].Pass.Goal.Dominates(got[p].Pass.Goal) || got[p].Told.Check() != nil ||
			got[p].At == 0 || at[p].At != 0 && (got[p].At > at[p].At || got[p].Until > at[p].Until) {
			v.t.Fatalf("partition %d: %+v has become %+v", p, at[p], got[p])
		}
	}
	return got
}

// repeated returns how many changes a reader gets again that goes on from the short position.
func (v *vectors) repeated(m *ShortPositionCodec, at []replica.Position) (n uint64) {
	v.t.Helper()
	for p, got := range v.through(m, at) {
		for _, e := range at[p].Told {
			n += e.Counter - got.Told.Get(e.Actor)
		}
	}
	return n
}

func TestShortPositionsLoseLittleInLargeClusters(t *testing.T) {
	for _, c := range []struct {
		partitions, crashes int
		// repeatedMax is for each owner of a partition, each of which makes 50 changes a minute.
		repeatedMax uint64
	}{{256, 0, 0}, {1024, 20, 4}, {ring.PartitionsMax, 2, 150}} {
		synctest.Test(t, func(t *testing.T) {
			v := newVectors(t, c.partitions, c.crashes)
			m := v.newMember().NewBookmark(v.source)
			for minute := range 14 {
				if minute == 12 {
					v.crash()
				}
				if n := v.repeated(m, v.now()) / uint64(3*c.partitions); n > c.repeatedMax {
					t.Errorf("%+v: in minute %d, %d changes of each owner come again", c, minute, n)
				}
				v.write(100)
				time.Sleep(time.Minute)
			}
		})
	}
}

func TestBasesAreSharedAndBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVectors(t, 128, 0)
		members := []*PositionBaseStore{v.newMember(), v.newMember(), v.newMember()}
		for i := range 300 {
			members[i%3].NewBookmark(v.source).Shorten(t.Context(), v.now())
			v.write(5)
			time.Sleep(time.Second)
		}
		if len(v.stored) != 1 {
			t.Fatalf("new readers have stored %d bases", len(v.stored))
		}

		// No base helps a reader that makes up its actors.
		madeUp := newVectors(t, 128, 0)
		madeUp.crash()
		madeUp.crash()
		for i := range 100 {
			members[i%3].NewBookmark(v.source).Shorten(t.Context(), madeUp.now())
			time.Sleep(periodOf(v.source.Feed) / 10)
		}
		if n := v.repeated(members[0].NewBookmark(v.source), v.now()); n > 0 || len(v.stored) > 2+periodsBack+10 {
			t.Errorf("there are %d bases, and an honest reader gets %d changes again", len(v.stored), n)
		}
	})
}

func TestABaseOutlivesItsPositions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVectors(t, 128, 0)
		m := v.newMember().NewBookmark(v.source)
		for range 24 {
			at := v.now()
			m.Shorten(t.Context(), at)
			if left := time.Duration(v.stored[len(v.stored)-1].Expiry-at[0].Until) * time.Millisecond; left < 0 || left > 3*time.Hour {
				t.Fatalf("the base expires %v after the position", left)
			}
			time.Sleep(time.Hour)
		}
		if len(v.stored) > 8 {
			t.Errorf("a quiet feed has stored %d bases in a day", len(v.stored))
		}
	})
}

func TestShortPositionsDoWithoutABase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVectors(t, 128, 0)
		m, writes := v.newMember().NewBookmark(v.source), 0
		v.fate = func(request string) (f injectedFault) {
			if strings.HasPrefix(request, "write") {
				f.err, writes = errCut, writes+1
			}
			return f
		}
		for range 5 {
			v.through(m, v.now())
		}
		v.fate = nil
		time.Sleep(basePause)
		if n := v.repeated(m, v.now()); n > 0 || writes != 1 {
			t.Errorf("after %d failed writes, %d changes come again", writes, n)
		}

		// The base is replaced by one with higher counters.
		at, key := v.now(), v.stored[0].Key
		v.write(100)
		v.set(key, encodeBase(1, v.actors))
		v.through(m, at)

		v.unreadable = key
		if _, err := v.newMember().NewBookmark(v.source).Expand(t.Context(), m.last); replica.KindOf(err) != replica.KindUnavailable {
			t.Errorf("with a base that can't be read: %v", err)
		}
	})
}

func TestAnOldBaseIsBetterThanNone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVectors(t, 128, 0)
		member := v.newMember()
		member.NewBookmark(v.source).Shorten(t.Context(), v.now())
		time.Sleep(4 * time.Hour)
		v.fate = func(request string) (f injectedFault) {
			if strings.HasPrefix(request, "write") {
				f.err = errCut
			}
			return f
		}
		if n := v.repeated(member.NewBookmark(v.source), v.now()); n > 0 {
			t.Errorf("%d changes come again", n)
		}
	})
}

func TestShortPositionHoldsAFirstReading(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVectors(t, 1024, 10)
		at := v.now()
		for p := 500; p < len(at); p++ {
			switch goal := at[p].Told; {
			case p < 510:
				at[p].Told, at[p].Pass = nil, replica.Pass{Began: at[p].At, Goal: goal, Incarnation: v.random.Uint64(), Scans: true, Bucket: "b", Key: fmt.Sprint("key ", p)}
			case p < 520:
				at[p].Last = causal.Dot{Actor: goal[0].Actor, Counter: goal[0].Counter + 64}
			default:
				at[p].Told = nil
			}
		}
		m := v.newMember().NewBookmark(v.source)
		for p, got := range v.through(m, at) {
			if string(replica.AppendPosition(nil, got)) != string(replica.AppendPosition(nil, at[p])) {
				t.Fatalf("partition %d: %+v has become %+v", p, at[p], got)
			}
		}
		for p := 500; p < 510; p++ {
			at[p].Pass.Key = strings.Repeat("k", 1024)
		}
		if got := v.through(m, at); !reflect.DeepEqual(got[500].Pass, at[500].Pass) {
			t.Errorf("with long keys, the first scan is %+v", got[500].Pass)
		}
	})
}

func TestFewPassesAreUnderWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, source, underWay := newStore(), testSource, make(map[ring.PartitionID]bool)
		source.PassesMax = ShortPassesMax
		s.change(300)
		r := s.follow(t, source, "", func(r *streamOf) {
			r.onBatch = func(b Batch) {
				for p, at := range b.Positions {
					if underWay[p] = true; !at.Pass.IsUnderWay() {
						delete(underWay, p)
					}
				}
				if len(underWay) > ShortPassesMax+readerPagesMax {
					t.Errorf("%d passes are under way", len(underWay))
				}
			}
		})
		if err := r.finish(t); err != nil {
			t.Fatal(err)
		}
		wantHandledOnce(t, 64*300, r)
	})
}

func FuzzExpand(f *testing.F) {
	r, told := newSmallStore().State().Ring, causal.Vector{{Actor: 1, Counter: 5}, {Actor: 2, Counter: 7}}
	at := slices.Repeat([]replica.Position{{Told: told, At: 1, Until: 2, Pass: replica.Pass{Began: 1, Scans: true, Goal: told}}}, 8)
	b := decodeBase(1, encodeBase(2, slices.Repeat([][]causal.Entry{{{Actor: 2, Counter: 9}}}, 8)), 8)
	f.Add(shorten(at, b, r).encoded)
	f.Fuzz(func(t *testing.T, encoded []byte) {
		all, _ := expand(encoded, r, func(baseID) (*positionBase, error) { return b, nil })
		for _, at := range all {
			if _, err := replica.DecodePosition(replica.AppendPosition(nil, at)); err != nil {
				t.Fatalf("%+v: %v", at, err)
			}
		}
	})
}
