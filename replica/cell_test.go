package replica_test

import (
	"bytes"
	"encoding/hex"
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// However the whole and the part are divided, each key gains exactly the vector that the part has for it.
func TestJoinPart(t *testing.T) {
	numbered := func(actor causal.Actor, n int) (v replica.CellVectors) {
		for i := range n {
			v = append(v, causal.Vector{{Actor: actor, Counter: uint64(i + 1)}})
		}
		return v
	}
	for shape := range 4 * 4 * 4 {
		whole, parts, part := numbered(1, 1<<(shape%4)/2), 1<<(shape/4%4), numbered(2, 1<<(shape/16)/2)
		index := parts / 2
		joined := whole.JoinPart(index, parts, part)
		for hash := range 64 {
			want := whole.At(hash)
			if hash%parts == index {
				want = want.Join(part.At(hash / parts))
			}
			if got, inPart := joined.At(hash), joined.Part(hash%parts, parts).At(hash/parts); !got.Equal(want) || !inPart.Equal(want) {
				t.Fatalf("%v with part %d of %d, %v: hash %d has %v, and %v in its part, want %v", whole, index, parts, part, hash, got, inPart, want)
			}
		}
	}
}

const goldenImports = "0301740d0a0100000000000000010201000b0a01000000000000000405"

func TestImportsKeepTheirEncoding(t *testing.T) {
	all := replica.Imports{{Type: "t", Class: 3, Writes: replica.CellVectors{{{Actor: 1, Counter: 2}}, nil}, Compared: replica.CellVectors{{{Actor: 4, Counter: 5}}}}}
	encoded := replica.AppendImports(nil, all)
	decoded, err := replica.DecodeImports(encoded)
	if hex.EncodeToString(encoded) != goldenImports || err != nil || !bytes.Equal(replica.AppendImports(nil, decoded), encoded) {
		t.Errorf("encoded as %x, and decoded as %+v, %v", encoded, decoded, err)
	}
}

func FuzzDecodeImports(f *testing.F) {
	golden, _ := hex.DecodeString(goldenImports)
	for n := range golden {
		f.Add(golden[:n+1])
	}
	f.Fuzz(func(t *testing.T, src []byte) {
		all, _ := replica.DecodeImports(src)
		if again, err := replica.DecodeImports(replica.AppendImports(nil, all)); err != nil || len(again) != len(all) {
			t.Errorf("%+v comes back as %+v, %v", all, again, err)
		}
	})
}
