package keyset

import (
	"bytes"
	"encoding/hex"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/replica"
)

// These bytes are on users' disks, or come from members of this release. They never change.
const (
	goldenKeyset = "52016401016b0000000000000002690301017601000000000000000c026234060001052b4f4b0d0a00000000000000000001016b000000" +
		"0000000002690301017600000003000000000000000b63e80702016f01000000000000000b63e80702016f6401016b01016b0000000000" +
		"000000000001000000000000000a0102016f00"
	goldenBatch = "010a63353062316236333a6b000000000000000c0262010600010503736574016b017602707801350004000000000000000a0000000000" +
		"000007000000000000000a0000000000000102016f04000000000000000b63e80702016f01016b000006000000000000000b63e8070201" +
		"6f0001016b000000000000000000000000000101016b0000000000000002"
	goldenAnswer = "01060001052b4f4b0d0a00000000000000000001016b0000000000000002690301017600000003000000000000000b63e80702016f"
)

var testWorld = Environment{Earliest: time.UnixMilli(100), Latest: time.UnixMilli(100), BytesMax: 1 << 10}

func fromHex(t testing.TB, digits string) []byte {
	decoded, err := hex.DecodeString(digits)
	if err != nil {
		t.Fatal(err)
	}
	return decoded
}

func TestGoldenBytes(t *testing.T) {
	key, other := command.Key{DB: 1, Name: "k"}, ID{2, "o"}.Key()
	first, second := replica.Transaction{ID: 0xa}, replica.Transaction{ID: 0xb, Began: 99, Lease: time.Second, Primary: other}
	batch := Batch{BatchID{0xc, 2, 98}, Of(key), true, false, []Step{
		{Commands: [][]string{{"set", "k", "v", "px", "5"}}},
		{Kind: StepLock, Transaction: first},
		{Kind: StepCommit, Transaction: first, Others: []replica.Lock{{Key: other}}},
		{Kind: StepLock, Transaction: second, Names: []string{"k"}},
		{Kind: StepStage, Transaction: second, Entries: []Entry{{Name: "k"}}},
		{Watches: []WatchedKey{{key, 2}}},
	}}
	g := new(Keyset)
	answer, err := NewRound(batch.Keyset, g, testWorld).Execute(&batch)
	if err != nil {
		t.Fatal(err)
	}
	for golden, encoded := range map[string][]byte{goldenKeyset: g.Encode(), goldenBatch: batch.Encode(), goldenAnswer: answer.Encode()} {
		if got := hex.EncodeToString(encoded); got != golden {
			t.Errorf("got %s, want %s", got, golden)
		}
		if again := encodeAgain(encoded); !bytes.Equal(again, encoded) {
			t.Errorf("%x is read as %x", encoded, again)
		}
	}
}

func TestGoldenBytesOfAJointBatch(t *testing.T) {
	const golden = "02016f000000000000000c026202010001010364656600"
	batch := Batch{BatchID: BatchID{0xc, 2, 98}, Keyset: ID{2, "o"}, IsJoint: true, Steps: []Step{{Commands: [][]string{{"def"}}}}}
	for _, encoded := range [][]byte{batch.Encode(), encodeAgain(batch.Encode())} {
		if got := hex.EncodeToString(encoded); got != golden {
			t.Errorf("got %s, want %s", got, golden)
		}
	}
	batch.Steps[0].Kind = StepLock
	if _, err := DecodeBatch(batch.Encode()); err == nil {
		t.Error("a step of a transaction with locks is accepted")
	}
}

func TestGoldenBytesOfAKeysetThatIsLockedWhole(t *testing.T) {
	const golden = "520364000001000000000000000a000000006400000000020000"
	g, world := new(Keyset), testWorld
	lock := Step{Kind: StepLock, Transaction: replica.Transaction{ID: 0xa}, Names: []string{strings.Repeat("k", world.BytesMax)}}
	if _, err := NewRound(ID{}, g, world).Execute(&Batch{Steps: []Step{lock}}); err != nil {
		t.Fatal(err)
	}
	g.StoredResults = nil
	for _, encoded := range [][]byte{g.Encode(), encodeAgain(fromHex(t, golden))} {
		if got := hex.EncodeToString(encoded); got != golden {
			t.Errorf("got %s, want %s", got, golden)
		}
	}
}

// encodeAgain decodes a keyset, a batch or an answer, and encodes it. It returns nil for other bytes.
func encodeAgain(encoded []byte) []byte {
	if g, err := Decode(encoded, nil); err == nil {
		return g.Encode()
	}
	if b, err := DecodeBatch(encoded); err == nil {
		return b.Encode()
	}
	if a, err := DecodeAnswer(encoded); err == nil {
		return a.Encode()
	}
	return nil
}

func TestKeysetsOfOtherFormatsAreRefused(t *testing.T) {
	others := []string{"5202" + goldenKeyset[4:], strings.TrimSuffix(goldenKeyset, "00") + "01", goldenKeyset + "00"}
	for end := 0; end < len(goldenKeyset); end += 2 {
		others = append(others, goldenKeyset[:end])
	}
	for _, other := range others {
		if _, err := Decode(fromHex(t, other), nil); err == nil {
			t.Errorf("%s is taken for a keyset", other)
		}
	}
}

func TestNamesOfKeysets(t *testing.T) {
	for key, want := range map[string]string{
		"": "51d8e999:", "a": "a98c6e5b:a", "x{a}{b}": "a98c6e5b:a", "{}{a}": "41518c2e:{}{a}", strings.Repeat("a", 201): "aaaccf2f#a92efd82109373e58f9a2056dee01e807e216ce6075f7051207c0a9f7d666e50",
	} {
		got := Of(command.Key{Name: key}).Name
		if _, hasHash := HashIn(got); got != want || !hasHash {
			t.Errorf("%.20q: got %s, want %s", key, got, want)
		}
	}
}

// Whatever is stored or sent is refused, or leaves a keyset that can be read again.
func FuzzRound(f *testing.F) {
	f.Add(fromHex(f, goldenKeyset), fromHex(f, goldenBatch))
	f.Add(new(Keyset).Encode(), fromHex(f, goldenBatch))
	f.Fuzz(func(t *testing.T, stored, sent []byte) {
		g, damage := Decode(stored, nil)
		batch, err := DecodeBatch(sent)
		if damage != nil || err != nil {
			return
		}
		_, _ = NewRound(batch.Keyset, g, testWorld).Execute(&batch)
		if again, err := Decode(g.Encode(), nil); err != nil || again.bytes != g.bytes {
			t.Errorf("the keyset has %d bytes, and counts %d: %v", again.bytes, g.bytes, err)
		}
	})
}
