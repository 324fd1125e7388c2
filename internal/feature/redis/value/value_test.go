package value

import (
	"bytes"
	"encoding/hex"
	"errors"
	"math"
	"strings"
	"testing"
)

// golden has the stored forms of version 1. They never change.
var golden = map[string]Value{
	"0101 6869":                    String("hi"),
	"0102 0161 00 01 0162 0131 00": Hash{}.With("b", "old").With("a", "").With("c", "").With("b", "1").Without("c"),
	"0103 00 0161":                 Set{}.With("a").With("b").With("").With("a").Without("b"),
	"0104 0162 0161 0162":          ListOf([]string{"x", "b", "b"}).Insert(2, "a").Remove(0),
	"0105 0161 3ff8000000000000 0162 fff0000000000000": SortedSet{}.With(ScoredMember{"a", 7}).With(ScoredMember{"b", math.Inf(-1)}).With(ScoredMember{"a", 1.5}),
}

func fromHex(t testing.TB, text string) []byte {
	t.Helper()
	stored, err := hex.DecodeString(strings.ReplaceAll(text, " ", ""))
	if err != nil {
		t.Fatal(err)
	}
	return stored
}

func TestGoldenBytes(t *testing.T) {
	for text, v := range golden {
		want := fromHex(t, text)
		if got := Append(nil, v); !bytes.Equal(got, want) || v.Size() != len(want) {
			t.Errorf("a %s of size %d is stored as %x, want %s", v.Type(), v.Size(), got, text)
		}
		if decoded, err := Decode(want, nil); err != nil || !bytes.Equal(Append(nil, decoded), want) {
			t.Errorf("%s is decoded as %v, %v", text, decoded, err)
		}
	}
}

func TestDecodeRefusesDamage(t *testing.T) {
	for damage, text := range map[string]string{
		"empty": "", "a newer version": "0401", "an unknown type": "0107", "cut off": "0104 0261", "a padded length": "0104 8000",
		"a member twice": "0103 0161 0161", "out of order": "0103 0162 0161", "NaN": "0105 00 7ff8000000000001",
	} {
		if v, err := Decode(fromHex(t, text), nil); !errors.Is(err, ErrFormat) {
			t.Errorf("%s: got %v, %v", damage, v, err)
		}
	}
}

func FuzzDecode(f *testing.F) {
	for text := range golden {
		f.Add(fromHex(f, text))
	}
	f.Fuzz(func(t *testing.T, stored []byte) {
		if v, err := Decode(stored, nil); err == nil && stored[0] == plainForm && !bytes.Equal(Append(nil, v), stored) {
			t.Errorf("%x is stored again as %x", stored, Append(nil, v))
		}
	})
}
