package crdt_test

import (
	"bytes"
	"errors"
	"math"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/crdt"
)

var drawParts = rapid.Custom(func(t *rapid.T) crdt.Part {
	name := rapid.StringOfN(rapid.SampledFrom([]rune{0, 1, 'a', 'b', 'm'}), 0, 4, -1)
	var p crdt.Part
	for range rapid.IntRange(0, 3).Draw(t, "depth") {
		p.Fields = append(p.Fields, crdt.Field{Kind: crdt.Map, Name: name.Draw(t, "field")})
	}
	if n := len(p.Fields); n > 0 {
		p.Fields[n-1].Kind = rapid.SampledFrom([]crdt.Kind{crdt.Counter, crdt.Set, crdt.Register, crdt.Flag}).Draw(t, "kind")
	}
	if len(p.Fields) == 0 || p.Fields[len(p.Fields)-1].Kind == crdt.Set {
		p.Member = &crdt.Member{Name: name.Draw(t, "element"), Record: len(p.Fields) == 0 && rapid.Bool().Draw(t, "record")}
	}
	return p
})

// TestPartNames: a name says which part of which object it is, and those of one object, and
// within it those of one field, are together.
func TestPartNames(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		p, object := drawParts.Draw(t, "part"), rapid.String().Draw(t, "object")
		name := p.Name(object)
		o, rest, err := crdt.CutObject(name)
		if err != nil || o != object {
			t.Fatalf("%q is of %q, %v, want %q", name, o, err, object)
		}
		got, err := crdt.ParsePart(rest)
		if err != nil || got.Name(object) != name || len(got.Fields) != len(p.Fields) || (got.Member == nil) != (p.Member == nil) {
			t.Fatalf("%+v became %+v, %v", p, got, err)
		}
		for i := range p.Fields {
			if field := (crdt.Part{Fields: p.Fields[:i]}); !bytes.HasPrefix([]byte(name), []byte(field.Name(object))) {
				t.Fatalf("%q does not begin with its fields", name)
			}
		}
		q, other := drawParts.Draw(t, "other part"), rapid.String().Draw(t, "other object")
		if object != other && bytes.HasPrefix([]byte(q.Name(other)), crdt.AppendObject(nil, object)) {
			t.Fatalf("%q is of another object than %q", q.Name(other), object)
		}
	})
}

// TestGoldenBytes pins what is stored.
func TestGoldenBytes(t *testing.T) {
	sum := crdt.Sum{{Actor: 0x0102, From: 2, At: 300, Sum: -7, RemovedAt: 2, Removed: 1}, {Actor: 1 << 63, From: 1, At: 1, Sum: 64}}
	folded := crdt.FoldedUp{UpTo: time.UnixMilli(0x0102030405), Sum: 3}
	part := crdt.Part{Fields: []crdt.Field{{Kind: crdt.Map, Name: "a\x00"}, {Kind: crdt.Set, Name: "b"}}, Member: &crdt.Member{Name: "e\x00"}}
	sketch, err := crdt.Sketch(4, [][]byte{[]byte("a"), []byte("b")})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ name, got, want string }{
		{"counter", string(sum.Append(nil)), "\x01\x00\x00\x00\x00\x00\x00\x01\x02\x02\xac\x02\x0d\x02\x02\x80\x00\x00\x00\x00\x00\x00\x00\x01\x01\x80\x01\x00\x00"},
		{"increment", string(crdt.AppendDelta(nil, -3)), "\x05"},
		{"folded records", string(folded.Append(nil)), "\x01\x00\x00\x00\x01\x02\x03\x04\x05\x06"},
		{"part", part.Name("k"), "k\x00\x01m\x04a\x00\xff\x00\x01m\x02b\x00\x01ee\x00"},
		{"record", crdt.Record(causal.RequestID{1, 15: 2}).Name(""), "\x00\x01i\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x02"},
		{"sketch", string(sketch), "\x02\x04\x00\x01\x00\x00\x00\x00\x00\x00\x00\x02\x03d\x93\xc0\x00\x00\x00\b\xc4\xb0\xe4\x04\xfc\xf6\xad\x16"},
	} {
		if c.got != c.want {
			t.Errorf("%s: %q, want %q", c.name, c.got, c.want)
		}
	}
	if got, err := crdt.DecodeSum(sum.Append(nil)); err != nil || !slices.Equal(got, sum) {
		t.Errorf("the counter became %v, %v", got, err)
	}
}

func TestBytesThatNobodyEncodes(t *testing.T) {
	tally := "\x00\x00\x00\x00\x00\x00\x01\x02\x01\x03\x02\x00\x00"
	for name, src := range map[string]string{
		"cut": "\x01\x00\x01", "twice": "\x01" + tally + tally, "removed later than added": "\x01\x00\x00\x00\x00\x00\x00\x01\x02\x01\x03\x02\x04\x00", "removed before it began": "\x01\x00\x00\x00\x00\x00\x00\x01\x02\x02\x03\x02\x01\x00",
		"overlong": "\x01\x00\x00\x00\x00\x00\x00\x01\x02\x01\x83\x00\x02\x00\x00",
	} {
		if s, err := crdt.DecodeSum([]byte(src)); !errors.Is(err, causal.ErrMalformed) {
			t.Errorf("%s: %v, %v", name, s, err)
		}
	}
	if _, err := crdt.DecodeSum([]byte("\x02")); !errors.Is(err, causal.ErrVersion) {
		t.Errorf("a later version: %v", err)
	}
}

func TestPrecisionsDontMix(t *testing.T) {
	a, errA := crdt.Sketch(10, [][]byte{[]byte("a")})
	b, errB := crdt.Sketch(11, [][]byte{[]byte("a")})
	if err := errors.Join(errA, errB); err != nil {
		t.Fatal(err)
	}
	if _, err := crdt.Observe.Value([]causal.Sibling{{Value: a}}, b); !errors.Is(err, crdt.ErrPrecision) {
		t.Errorf("%v, want %v", err, crdt.ErrPrecision)
	}
}

func FuzzDecodeSum(f *testing.F) {
	f.Add(crdt.Sum{{Actor: 1, From: 1, At: math.MaxUint64, Sum: math.MinInt64}}.Append(nil))
	f.Fuzz(func(t *testing.T, src []byte) {
		s, err := crdt.DecodeSum(src)
		if err == nil && len(src) > 0 && !bytes.Equal(s.Append(nil), src) {
			t.Fatalf("%x became %x", src, s.Append(nil))
		}
	})
}

func FuzzParsePart(f *testing.F) {
	f.Add("m\x02b\x00\x01ee")
	f.Fuzz(func(t *testing.T, name string) {
		p, err := crdt.ParsePart(name)
		if err == nil && string(p.Append(nil)) != name {
			t.Fatalf("%q became %q", name, p.Append(nil))
		}
	})
}

func FuzzRecords(f *testing.F) {
	f.Add(crdt.FoldedUp{UpTo: time.UnixMilli(5), Sum: 3}.Append(nil))
	f.Fuzz(func(t *testing.T, src []byte) {
		siblings := []causal.Sibling{{Value: src}}
		sum, err := crdt.FoldedSum(siblings)
		if err == nil && sum.UpTo.UnixMilli() > 0 && !bytes.Equal(sum.Append(nil), src) {
			t.Fatalf("%x became %x", src, sum.Append(nil))
		}
		if n, err := crdt.RecordValue(siblings); err == nil && !bytes.Equal(crdt.AppendDelta(nil, n), src) {
			t.Fatalf("%x became %d", src, n)
		}
	})
}

func FuzzSketch(f *testing.F) {
	s, _ := crdt.Sketch(4, [][]byte{[]byte("a")})
	f.Add(s)
	f.Fuzz(func(_ *testing.T, src []byte) { _, _ = crdt.Cardinality([]causal.Sibling{{Value: src}}) })
}
