package sortkey_test

import (
	"bytes"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringd/ringd/internal/base/sortkey"
)

// parts draws byte strings in which what has to be escaped is common.
var parts = rapid.SliceOfN(rapid.SliceOfN(rapid.OneOf(
	rapid.SampledFrom([]byte{0x00, 0x01, 0x02, 0xfe, 0xff, 'a', 'b'}), rapid.Byte()), 0, 5), 0, 4)

func join(parts [][]byte) []byte {
	var out []byte
	for _, p := range parts {
		out = sortkey.Append(out, p)
	}
	return out
}

func TestPartsSortAndComeApart(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		a, b := parts.Draw(t, "a"), parts.Draw(t, "b")
		if got, want := bytes.Compare(join(a), join(b)), slices.CompareFunc(a, b, bytes.Compare); got != want {
			t.Fatalf("%q and %q compare as %d, want %d", a, b, got, want)
		}
		rest := join(a)
		for _, want := range a {
			var part []byte
			var err error
			if part, rest, err = sortkey.Cut(rest); err != nil || !bytes.Equal(part, want) {
				t.Fatalf("%q, %v, want %q", part, err, want)
			}
		}
		if _, _, err := sortkey.Cut(rest); err == nil {
			t.Fatalf("a part of %q", rest)
		}
		for i := range a {
			n := len(a[i]) / 2
			if !bytes.HasPrefix(sortkey.Append(nil, a[i]), sortkey.AppendPrefix(nil, a[i][:n])) {
				t.Fatalf("%q has no prefix %q", a[i], a[i][:n])
			}
		}
	})
}

func FuzzCut(f *testing.F) {
	f.Add([]byte{0, 0xff, 0, 1, 'a'})
	f.Add([]byte{'a', 0, 1, 'b'})
	f.Add([]byte{'a', 0})
	f.Fuzz(func(t *testing.T, src []byte) {
		part, rest, err := sortkey.Cut(src)
		if err == nil && !bytes.Equal(append(sortkey.Append(nil, part), rest...), src) {
			t.Fatalf("%q is not %q and %q", src, part, rest)
		}
		if p, r, e := sortkey.CutString(string(src)); p != string(part) || r != string(rest) || (e == nil) != (err == nil) {
			t.Fatalf("CutString(%q) returns %q, %q, %v, and Cut %q, %q, %v", src, p, r, e, part, rest, err)
		}
	})
}
