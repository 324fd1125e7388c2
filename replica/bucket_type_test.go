package replica

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
)

// TestValidate tries each property of a bucket type on both sides of its limits.
func TestValidate(t *testing.T) {
	check := func(b BucketType, field string, valid bool) {
		t.Helper()
		if valid {
			field = ""
		}
		if got := invalidField(t, b.Validate(3)); got != field {
			t.Errorf("%+v: the wrong field is %q, want %q", b, got, field)
		}
	}
	with := func(change func(*BucketType)) BucketType {
		b := NewBucketType("t", 2)
		change(&b)
		return b
	}
	longest := strings.Repeat("a", MaxTypeNameBytes)
	for name, valid := range map[string]bool{"": false, "aZ09-_.": true, longest: true, longest + "a": false, "a/": false, "a\x00": false, "ä": false} {
		check(NewBucketType(name, 3), "name", valid)
	}
	for n, valid := range []bool{false, true, true, true, false} {
		check(NewBucketType("t", n), "n", valid)
		check(NewBucketTypeEverywhere("t", n), "n", n == 3)
		check(with(func(b *BucketType) { b.PW = Count(n) }), "pw", n == 1 || n == 2)
	}
	for d, valid := range map[time.Duration]bool{-1: false, 0: true, 1: true, TTLMax: true, TTLMax + 1: false} {
		check(with(func(b *BucketType) { b.DefaultTTL = d }), "default_ttl", valid)
		check(with(func(b *BucketType) { b.Time = d }), "timeout", d > 0)
	}
	for rate, valid := range map[int]bool{-1: false, 0: true, RequestRateMax: true, RequestRateMax + 1: false} {
		check(with(func(b *BucketType) { b.RequestRate = rate }), "request_rate", valid)
	}
	for precision, valid := range map[int]bool{0: false, 3: false, 4: true, 16: true, 17: false} {
		check(with(func(b *BucketType) { b.Data = DataType{Kind: crdt.HyperLogLog, Precision: precision} }), "precision", valid)
	}
	for kind := range crdt.HyperLogLog {
		check(with(func(b *BucketType) { b.Data = DataType{Kind: kind, Precision: 4} }), "precision", false)
		check(with(func(b *BucketType) { b.Data = DataType{Kind: kind, DisableWins: true} }), "disable_wins", kind == crdt.Flag || kind == crdt.Map)
		check(with(func(b *BucketType) { b.Data.Kind, b.LastWriteWins = kind, true }), "last_write_wins", kind == crdt.None)
	}
	check(with(func(b *BucketType) { b.Data.Kind = crdt.HyperLogLog + 1 }), "data", false)
}

// TestBucketTypeJSON pins how bucket types are stored in the cluster state, and their defaults.
func TestBucketTypeJSON(t *testing.T) {
	full := NewBucketTypeEverywhere("t", 3)
	full.R = 1
	full.W, full.DefaultTTL, full.RequestRate, full.Data = All, 8, 9, DataType{Kind: crdt.HyperLogLog, Precision: 4, DisableWins: true}
	const common = `"pr":-3,"pw":-3,"dw":-1,"strict":false,"timeout":5000000000,"repair_blocking":false,"last_write_wins":false`
	for b, want := range map[BucketType]string{
		NewBucketType("t", 2): `{"name":"t","n":2,"r":-1,"w":-1,` + common + `}`,
		full: `{"name":"t","n":3,"everywhere":true,"r":1,"w":-2,` + common +
			`,"data":{"kind":7,"precision":4,"disable_wins":true},"default_ttl":8,"request_rate":9}`,
	} {
		if got, err := json.Marshal(b); err != nil || string(got) != want {
			t.Errorf("got %s, %v, want %s", got, err, want)
		}
	}
}

// TestKeysOfParts checks which object a key belongs to, and that only counters are removed as counters.
func TestKeysOfParts(t *testing.T) {
	whole := crdt.Part{}.Name("k")
	nested := func(kind crdt.Kind) string {
		return crdt.Part{Fields: []crdt.Field{{Kind: crdt.Map}, {Kind: kind}}}.Name("k")
	}
	for _, c := range []struct {
		kind        crdt.Kind
		key, object string
		removal     crdt.Change
	}{
		{crdt.None, nested(crdt.Counter), nested(crdt.Counter), crdt.Put}, // a plain key may look like a part
		{crdt.Counter, whole, "k", crdt.Increment},
		{crdt.Counter, crdt.Folded().Name("k"), "k", crdt.Put},
		{crdt.Counter, "no part", "no part", crdt.Put},
		{crdt.Counter, whole + "?", "k", crdt.Put},
		{crdt.Register, whole, "k", crdt.Put},
		{crdt.Map, nested(crdt.Counter), "k", crdt.Increment},
		{crdt.Map, nested(crdt.Flag), "k", crdt.Put},
	} {
		b, key := BucketType{Data: DataType{Kind: c.kind}}, Key{Key: c.key}
		if object, removal := b.Object(key), b.Data.Removal(key); object != c.object || removal != c.removal {
			t.Errorf("%v %q: object %q and change %d, want %q and %d", c.kind, c.key, object, removal, c.object, c.removal)
		}
	}
}

// TestClasses checks that an actor carries the class of its bucket type.
func TestClasses(t *testing.T) {
	for i, b := range []BucketType{NewBucketType("t", 1), NewBucketType("t", 2), NewBucketType("t", 3), NewBucketTypeEverywhere("t", 3)} {
		actor := NewActor(0x11ffeeddccbbaa99, Classes{First: 3, Replicas: 3}.Of(b))
		if actor != 0xffeeddccbbaa9901+causal.Actor(i) || ClassOf(actor) != i+1 || b.Holders() != []string{"1", "2", "3", "all"}[i] {
			t.Errorf("n=%s: actor %x of class %d", b.Holders(), uint64(actor), ClassOf(actor))
		}
	}
}
