package request

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/format/counts"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
)

// writer is the only client of one key at owners that miss writes.
type writer struct {
	*owners
	core    *Core
	options *ringdv1.WriteOptions
	serial  int
}

var writersKey = &ringdv1.Key{Bucket: []byte("b"), Key: []byte("k")}

func newWriter(t *testing.T, kind crdt.Kind, ttl time.Duration) *writer {
	data := replica.DataType{Kind: kind}
	if kind == crdt.HyperLogLog {
		data.Precision = crdt.PrecisionDefault
	}
	w := &writer{owners: newOwners(t, data)}
	w.core = New(w.owners, nil)
	t.Cleanup(w.core.Close)
	w.setTTL(ttl)
	return w
}

// via chooses the owner that coordinates the next requests, and the one that is cut off meanwhile.
func (w *writer) via(at, away int) *writer {
	w.at, w.away = at, away
	return w
}

func (w *writer) wait(d time.Duration) { w.now = w.now.Add(d) }

func (w *writer) nextID() []byte {
	w.serial++
	w.wait(time.Millisecond)
	id := causal.NewRequestID(w.now, [10]byte{byte(w.serial), byte(w.serial >> 8)})
	return id[:]
}

func (w *writer) update(changes ...*ringdv1.Change) {
	w.t.Helper()
	w.updateAs(w.nextID(), changes...)
}

func (w *writer) updateAs(id []byte, changes ...*ringdv1.Change) {
	w.t.Helper()
	if _, err := w.core.update(w.t.Context(), &ringdv1.UpdateRequest{Key: writersKey, Changes: changes, Options: w.options, RequestId: id}); err != nil {
		w.t.Fatal(err)
	}
}

// read returns the entries that a read of r owners shows, as "name=value" in the order of their names.
func (w *writer) read(r replica.Count) string {
	w.t.Helper()
	found, err := w.core.fetch(w.t.Context(), &ringdv1.FetchRequest{Key: writersKey, R: counts.To(r)})
	if err != nil {
		w.t.Fatal(err)
	}
	var entries []string
	for _, e := range found.Entries {
		name, value := string(e.GetElement()), any(true)
		for _, f := range e.Fields {
			name = string(f.Name) + name
		}
		switch v := e.Value.(type) {
		case *ringdv1.Entry_Counter:
			value = v.Counter
		case *ringdv1.Entry_Cardinality:
			value = v.Cardinality
		case *ringdv1.Entry_Register:
			value = string(v.Register)
		case *ringdv1.Entry_Flag:
			value = v.Flag
		}
		entries = append(entries, fmt.Sprint(name, "=", value))
	}
	slices.Sort(entries)
	return strings.Join(entries, " ")
}

// wantEverywhere checks what each pair of owners shows, and whether it lists the object.
func (w *writer) wantEverywhere(want string, story ...string) {
	w.t.Helper()
	for away := range ownerIDs {
		if got := w.via((away+1)%3, away).read(replica.Quorum); got != want {
			w.t.Fatalf("without owner %d, a read shows %q, want %q\n%s", away, got, want, strings.Join(story, "\n"))
		}
		listed := must(w.run(replica.DefaultBucketType, replica.Options{}, func(v quorum.View) quorum.Op {
			return quorum.NewListPage(v, replica.List{Type: replica.DefaultBucketType, Bucket: "b", Wholes: true, Limit: 10})
		})).List.Names
		if (len(listed) == 0) != (want == "") {
			w.t.Fatalf("without owner %d, a listing shows %q, and a read %q\n%s", away, listed, want, strings.Join(story, "\n"))
		}
	}
}

func increment(by int64) *ringdv1.Change {
	return &ringdv1.Change{Change: &ringdv1.Change_Increment{Increment: by}}
}

func observe(element int) *ringdv1.Change {
	return &ringdv1.Change{Change: &ringdv1.Change_Observe{Observe: fmt.Append(nil, element)}}
}

func assign(value string) *ringdv1.Change {
	return &ringdv1.Change{Change: &ringdv1.Change_Assign{Assign: []byte(value)}}
}

func enable(on bool) *ringdv1.Change {
	return &ringdv1.Change{Change: &ringdv1.Change_Enable{Enable: on}}
}

func clearAll() *ringdv1.Change { return &ringdv1.Change{Change: &ringdv1.Change_Clear{Clear: true}} }

func inField(kind crdt.Kind, name string, c *ringdv1.Change) *ringdv1.Change {
	c.Fields = []*ringdv1.Field{{Kind: ringdv1.DataKind(kind), Name: []byte(name)}}
	return c
}

var (
	oneOwner    = &ringdv1.WriteOptions{W: counts.To(1)}
	exactlyOnce = &ringdv1.WriteOptions{Delivery: ringdv1.Delivery_DELIVERY_EXACTLY_ONCE}
)

// inAndOutOfCut runs a test twice. Its last write goes to owner 2, which is back in one run and still cut off in the other.
func inAndOutOfCut(t *testing.T, test func(t *testing.T, away int, options *ringdv1.WriteOptions)) {
	t.Run("back", func(t *testing.T) { test(t, nobody, nil) })
	t.Run("cut off", func(t *testing.T) { test(t, 2, oneOwner) })
}

func (w *writer) wantOfAll(want string) {
	w.t.Helper()
	equal(w.t, "a read of all owners", w.via(0, nobody).read(replica.All), want)
}

func TestStaleOwnerDoesNotReviveASketch(t *testing.T) {
	for name, remove := range map[string]func(*writer){
		"clear": func(w *writer) { w.update(clearAll()) },
		"drop":  func(w *writer) { w.drop("b") },
	} {
		t.Run(name, func(t *testing.T) {
			inAndOutOfCut(t, func(t *testing.T, away int, options *ringdv1.WriteOptions) {
				w := newWriter(t, crdt.HyperLogLog, 0)
				w.update(observe(1), observe(2), observe(3))
				remove(w.via(0, 2))
				w.via(2, away).options = options
				adds := w.state.Settings.SiblingsMax + 1
				for i := range adds {
					w.update(observe(10 + i))
				}
				w.wantOfAll(fmt.Sprint("=", adds))
			})
		})
	}
}

func TestExactlyOnceAdditionToASketch(t *testing.T) {
	for name, remove := range map[string]func(*writer){
		"clear": func(w *writer) { w.options = nil; w.update(clearAll()) },
		"drop":  func(w *writer) { w.drop("b") },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWriter(t, crdt.HyperLogLog, 0)
			id := w.nextID()
			w.via(0, 2).options = exactlyOnce
			w.updateAs(id, observe(1))
			remove(w)
			w.options = exactlyOnce
			adds := w.state.Settings.SiblingsMax + 1
			for i := range adds {
				w.via(i%2, 2).update(observe(10 + i))
			}
			w.via(2, nobody).updateAs(id, observe(1)) // a late attempt, at the owner that has missed everything
			w.wantEverywhere(fmt.Sprint("=", adds))
		})
	}
}

func TestStaleOwnerDoesNotResetACounter(t *testing.T) {
	inAndOutOfCut(t, func(t *testing.T, away int, options *ringdv1.WriteOptions) {
		w := newWriter(t, crdt.Counter, time.Minute)
		w.via(2, nobody).update(increment(7))
		w.update(clearAll())
		w.update(increment(1000))
		for range 13 {
			w.wait(10 * time.Second)
			w.via(0, 2).update(increment(1))
		}
		w.via(2, away).options = options
		w.update(increment(1))
		w.wantOfAll("=1014")
	})
}

func TestExpiredCountsDontComeBack(t *testing.T) {
	inAndOutOfCut(t, func(t *testing.T, away int, options *ringdv1.WriteOptions) {
		for kind, changes := range map[crdt.Kind][]*ringdv1.Change{
			crdt.Counter:     {increment(100), increment(1)},
			crdt.Map:         {inField(crdt.Counter, "c", increment(100)), inField(crdt.Counter, "c", increment(1))},
			crdt.HyperLogLog: {observe(1), observe(2)},
		} {
			w := newWriter(t, kind, time.Minute)
			w.via(0, 2).update(changes[0])
			w.wait(2 * time.Minute)
			w.via(2, away).options = options
			w.update(changes[1])
			equal(t, kind.String(), strings.TrimPrefix(w.via(0, nobody).read(replica.All), "c"), "=1")
		}
	})
}

// The owner that is cut off keeps its copy alive, so the copy outlasts what the others remember of the clear.
func TestClearedCountsStayClearedAfterAnExpiry(t *testing.T) {
	w := newWriter(t, crdt.Counter, time.Hour)
	w.update(increment(100))
	w.via(0, 2).update(clearAll())
	w.setTTL(time.Minute)
	w.update(increment(10))
	w.wait(2 * time.Minute)
	w.sweep()
	w.update(increment(2))
	w.via(2, 2).options = oneOwner
	w.update(increment(1))
	w.wantOfAll("=3")
}

// Owner 2 reads nothing before its increments, the first of which keeps the counter alive. Owner 1 misses both.
func TestCounterOutlivesItsRemovedTTL(t *testing.T) {
	w := newWriter(t, crdt.Counter, time.Minute)
	w.via(0, 2).update(increment(100))
	w.setTTL(0)
	w.reads = 0
	w.via(2, 1).update(increment(1))
	w.wait(2 * time.Minute)
	w.update(increment(1))
	equal(t, "reads before increments without a TTL", w.reads, 0)
	w.wantEverywhere("=102")
	w.via(1, nobody).update(increment(1))
	w.wantEverywhere("=103")
}

func TestChangesGoOnBeforeACutIsNoticed(t *testing.T) {
	w := newWriter(t, crdt.Counter, time.Hour)
	w.update(increment(1))
	w.via(2, 2).options, w.isUnnoticed = oneOwner, true
	began := w.now
	w.update(increment(1))
	if took := w.now.Sub(began); took > time.Second {
		t.Errorf("the increment took %v", took)
	}
	w.wantOfAll("=2")
}

func TestStaleOwnerCatchesUpOnAllCountersOfAMap(t *testing.T) {
	w := newWriter(t, crdt.Map, time.Hour)
	var changes []*ringdv1.Change
	var want []string
	for i := range 200 {
		changes = append(changes, inField(crdt.Counter, fmt.Sprint(100+i), increment(1)))
		want = append(want, fmt.Sprint(100+i, "=1"))
	}
	w.update(changes...)
	w.setTTL(time.Minute)
	w.via(0, 2).update(changes...)
	w.wait(2 * time.Minute)
	w.via(2, nobody).update(changes...)
	w.wantEverywhere(strings.Join(want, " "))
}

func TestOlderValueStaysReplacedWhenTheNewerExpires(t *testing.T) {
	w := newWriter(t, crdt.Register, time.Hour)
	w.via(0, 2).update(assign("old"))
	w.setTTL(time.Minute)
	w.via(2, nobody).update(assign("new"))
	w.wantEverywhere("=new")
	w.wait(2 * time.Minute)
	w.wantEverywhere("")

	saved := &ringdv1.Record{Key: writersKey, Entry: &ringdv1.Entry{Value: &ringdv1.Entry_Register{Register: []byte("saved")}}}
	equal(t, "a restore", must(w.core.records.RestoreRecord(t.Context(), saved, false)), ringdv1.RestoreResponse_WRITTEN)
	w.wantEverywhere("=saved")
}

func TestStaleOwnerDisablesAFlagExactlyOnce(t *testing.T) {
	w := newWriter(t, crdt.Flag, 0)
	w.via(0, 2).update(enable(true))
	w.options = exactlyOnce
	id := w.nextID()
	w.via(2, nobody).updateAs(id, enable(false))
	w.wantEverywhere("=false")

	w.via(0, 2).update(enable(true))
	w.via(2, nobody).updateAs(id, enable(false))
	w.wantEverywhere("=true")
}

// putIfMatch writes as a member of release 0.8 does for its client's if_match. Owners get such writes during an upgrade.
func (w *writer) putIfMatch(value, context []byte, returned ringdv1.PutRequest_Return) ([]byte, error) {
	ctx := w.t.Context()
	write := must(w.core.writeFrom(ctx, &ringdv1.PutRequest{
		Key: writersKey, Value: value, Context: context, RequestId: w.nextID(), Return: returned,
	}))
	write.IfAbsent = write.Context.Empty() || write.Context.Absent
	write.IfMatch = !write.IfAbsent
	result, err := w.core.member.Write(ctx, write)
	return w.core.check.Seal(write.Key, result.Context), err
}

func TestConditionsTakeAnExpiredValueForNone(t *testing.T) {
	for _, isSwept := range []bool{false, true} {
		w := newWriter(t, crdt.None, time.Minute)
		putIf := func(context []byte) replica.Kind {
			_, err := w.putIfMatch(w.nextID(), context, ringdv1.PutRequest_RETURN_NOTHING)
			if e, ok := errors.AsType[*replica.Error](err); ok {
				return e.Kind
			}
			return 0
		}
		get := func() *ringdv1.GetResponse {
			return must(w.core.get(t.Context(), &ringdv1.GetRequest{Key: writersKey}))
		}
		equal(t, "the first put", putIf(nil), 0)
		ofValue := get().Context
		w.wait(2 * time.Minute)
		ofNone := get().Context
		if isSwept {
			w.sweep()
		}
		equal(t, "a put with the context of the expired value", putIf(ofValue), replica.KindPrecondition)
		equal(t, "a put with the context of the read that found none", putIf(ofNone), 0)
		equal(t, "the same again", putIf(ofNone), replica.KindPrecondition)
		equal(t, "values", len(get().Siblings), 1)
	}
}

// Owners forget a deleted key at a time of their own, and keep nothing of a dropped one.
func TestContextOfAMissingKeyMatchesWhileItIsMissing(t *testing.T) {
	w := newWriter(t, crdt.None, 0)
	put := func(context []byte) error {
		_, err := w.putIfMatch(w.nextID(), context, ringdv1.PutRequest_RETURN_NOTHING)
		return err
	}
	remove := func() { must(w.core.delete(t.Context(), &ringdv1.DeleteRequest{Key: writersKey})) }
	equal(t, "the first put", put(nil), nil)
	remove()
	ofNone := must(w.core.get(t.Context(), &ringdv1.GetRequest{Key: writersKey})).Context
	equal(t, "a put with the context of the read that found none", put(ofNone), nil)
	equal(t, "the same while the key has a value", replica.KindOf(put(ofNone)), replica.KindPrecondition)
	remove()
	equal(t, "the same when the tombstone that was read is gone", put(ofNone), nil)
}

func TestExpiredSiblingsDontFillAKey(t *testing.T) {
	w := newWriter(t, crdt.None, time.Minute)
	for range w.state.Settings.SiblingsMax + 1 {
		if _, err := w.core.put(t.Context(), &ringdv1.PutRequest{Key: writersKey, Value: w.nextID()}); err != nil {
			t.Fatal(err)
		}
		w.wait(25 * time.Second)
	}
}

// modelPart is what the manual says of a part that a single client writes.
type modelPart struct {
	value  any
	expiry time.Time // zero is never
}

// Whichever owner coordinates a change, whichever owner misses it, and whenever the sweep runs, each pair of owners shows
// what a map in memory has.
func TestExpiryHasOneMeaning(t *testing.T) {
	for _, kind := range []crdt.Kind{crdt.Counter, crdt.Set, crdt.Register, crdt.Flag, crdt.HyperLogLog, crdt.Map} {
		t.Run(kind.String(), func(t *testing.T) {
			for seed := range uint64(40) {
				runAgainstModel(t, kind, seed)
			}
		})
	}
}

func runAgainstModel(t *testing.T, kind crdt.Kind, seed uint64) {
	// The half seconds keep expiries away from the whole seconds that the writer waits.
	ttls := []time.Duration{10500 * time.Millisecond, 30500 * time.Millisecond, time.Hour, 0}
	random := rand.New(rand.NewPCG(seed, uint64(kind)))
	w, model := newWriter(t, kind, ttls[random.IntN(len(ttls))]), make(map[string]modelPart)
	story := []string{fmt.Sprint("seed ", seed, ", TTL ", w.bucketType().DefaultTTL)}
	for range 30 {
		at := random.IntN(3)
		w.via(at, []int{nobody, (at + 1) % 3, (at + 2) % 3}[random.IntN(3)])
		var did string
		switch n := random.IntN(20); {
		case n < 4:
			d := time.Duration(1+random.IntN(25)) * time.Second
			w.wait(d)
			did = fmt.Sprint("wait ", d)
		case n < 7:
			w.sweep()
			did = "sweep"
		case n < 9:
			w.setTTL(ttls[random.IntN(len(ttls))])
			did = fmt.Sprint("TTL ", w.bucketType().DefaultTTL)
		case n == 9:
			w.options = nil
			w.update(clearAll())
			clear(model)
			did = "clear"
		case n == 11:
			w.compare()
			did = "compare"
		case n == 10 && !w.bucketType().NeedsTombstones():
			w.drop("b")
			clear(model)
			did = "drop"
		default:
			did = w.changeBoth(model, random)
		}
		story = append(story, fmt.Sprintf("at %d without %d: %s", w.at, w.away, did))
		maps.DeleteFunc(model, func(_ string, p modelPart) bool { return !p.expiry.IsZero() && p.expiry.Before(w.now) })
		var want []string
		for name, p := range model {
			want = append(want, fmt.Sprint(name, "=", p.value))
		}
		slices.Sort(want)
		w.wantEverywhere(strings.Join(want, " "), story...)
	}
}

// changeBoth makes one random change at the owners and in the model, and describes it.
func (w *writer) changeBoth(model map[string]modelPart, random *rand.Rand) string {
	t := w.bucketType()
	kind, field := t.Data.Kind, ""
	if kind == crdt.Map {
		kind = []crdt.Kind{crdt.Counter, crdt.Set, crdt.Register, crdt.Flag}[random.IntN(4)]
		field = kind.String()
	}
	name, part := field, modelPart{value: true}
	count, _ := model[name].value.(int)
	var c *ringdv1.Change
	switch element := []byte{byte('a' + random.IntN(2))}; {
	case kind == crdt.Counter:
		c, part.value = increment(int64(w.serial+1)), count+w.serial+1
	case kind == crdt.HyperLogLog:
		c, part.value = observe(w.serial), count+1
	case kind == crdt.Register:
		c, part.value = assign(fmt.Sprint(w.serial)), w.serial
	case kind == crdt.Flag:
		part.value = random.IntN(2) == 0
		c = enable(part.value == true)
	case random.IntN(3) > 0:
		c, name = &ringdv1.Change{Change: &ringdv1.Change_Add{Add: element}}, name+string(element)
	default:
		c, name = &ringdv1.Change{Change: &ringdv1.Change_Remove{Remove: element}}, name+string(element)
	}
	if field != "" {
		inField(kind, field, c)
	}
	if w.options = nil; kind != crdt.Counter && c.GetRemove() == nil && random.IntN(3) == 0 {
		w.options = exactlyOnce
	}
	if t.DefaultTTL > 0 {
		part.expiry = w.now.Add(t.DefaultTTL)
	}
	w.update(c)
	if model[name] = part; c.GetRemove() != nil {
		delete(model, name)
	}
	return fmt.Sprint(c, " ", w.options)
}
