package replica_test

import (
	"bytes"
	"encoding/hex"
	"reflect"
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

var somePosition = replica.Position{
	Told: causal.Vector{}.With(causal.Dot{Actor: 1, Counter: 2}), At: 3, Until: 4, Owner: ring.MemberID{0: 0xaa, 15: 0xbb},
	Last: causal.Dot{Actor: 5, Counter: 300},
	Pass: replica.Pass{Began: 6, Goal: causal.Vector{}.With(causal.Dot{Actor: 7, Counter: 8}), Incarnation: 9, Scans: true, Bucket: "b", Key: "key"},
}

// Readers have stored such positions, so these bytes never change.
const somePositionEncoded = "01aa0000000000000000000000000000bb030405ac020609010a010000000000000001020a010000000000000007080162036b6579"

func TestPositionKeepsItsFormat(t *testing.T) {
	encoded := replica.AppendPosition(nil, somePosition)
	if got := hex.EncodeToString(encoded); got != somePositionEncoded {
		t.Errorf("the position is encoded as %s", got)
	}
	if got, err := replica.DecodePosition(encoded); err != nil || !reflect.DeepEqual(got, somePosition) {
		t.Errorf("decoded %+v, %v", got, err)
	}
}

func TestMalformedPositionIsRefused(t *testing.T) {
	whole := replica.AppendPosition(nil, somePosition)
	wrong := [][]byte{append(bytes.Clone(whole), 0), append([]byte{2}, whole[1:]...), replica.AppendPosition(nil, replica.Position{At: -1})}
	for n := range whole {
		wrong = append(wrong, whole[:n])
	}
	for _, encoded := range wrong {
		if p, err := replica.DecodePosition(encoded); err == nil {
			t.Errorf("%x is decoded as %+v", encoded, p)
		}
	}
}

func FuzzDecodePosition(f *testing.F) {
	f.Add(replica.AppendPosition(nil, somePosition))
	f.Add(replica.AppendPosition(nil, replica.Position{}))
	f.Fuzz(func(t *testing.T, encoded []byte) {
		p, err := replica.DecodePosition(encoded)
		if err != nil {
			return
		}
		if again, err := replica.DecodePosition(replica.AppendPosition(nil, p)); err != nil || !reflect.DeepEqual(again, p) {
			t.Errorf("%+v comes back as %+v, %v", p, again, err)
		}
	})
}
