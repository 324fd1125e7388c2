package backupfile

import (
	"bytes"
	"io"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/bulk/records"
	"github.com/ringd/ringd/internal/format/redisrecord"
)

// randomKeyset returns the records of a Redis keyset that is small, in parts, or missing.
func randomKeyset(random *rand.Rand, name int) (keyset []*ringdv1.Record) {
	add := func(e *ringdv1.Entry) {
		keyset = append(keyset, &ringdv1.Record{
			Key:      &ringdv1.Key{BucketType: redisrecord.Type, Key: []byte{byte(name)}},
			Entry:    e,
			Siblings: []*ringdv1.Sibling{{Value: []byte{byte(random.IntN(4) / 3)}}},
		})
	}
	switch random.IntN(5) {
	case 0:
	case 1:
		add(nil)
	default:
		for order := range uint32(3) {
			if random.IntN(4) > 0 {
				add(redisrecord.KeyEntry(order, "k"))
			}
		}
	}
	return keyset
}

func TestLayerDiffStoresExactlyTheChangedKeysets(t *testing.T) {
	noError := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	isEqual := func(a, b *ringdv1.Record) bool { return proto.Equal(a, b) }
	random := rand.New(rand.NewPCG(1, 2))
	var chain Chain
	keysets := make([][]*ringdv1.Record, 200)
	for round := range 6 {
		var stored bytes.Buffer
		w, err := NewWriter(&stored, Header{})
		noError(err)
		isChanged := make([]bool, len(keysets))
		diff, err := NewLayerDiff(chain, func(r *ringdv1.Record) error {
			if !isChanged[r.Key.Key[0]] {
				t.Errorf("round %d stores the unchanged %v", round, r)
			}
			return w.Add(r)
		})
		noError(err)
		for i, before := range keysets {
			keysets[i] = randomKeyset(random, i)
			isChanged[i] = !slices.EqualFunc(before, keysets[i], isEqual)
		}
		want := slices.Concat(keysets...)
		for _, r := range want {
			noError(diff.Add(r))
		}
		noError(diff.End())
		noError(w.End(time.Time{}))
		section := StoredSection{
			Section: records.Section{BucketType: redisrecord.Type},
			Open:    func() io.Reader { return bytes.NewReader(stored.Bytes()) },
		}
		chain = append(chain, &Backup{Layers: []Layer{{Sections: []StoredSection{section}}}})

		merged, err := chain.Merge()
		noError(err)
		for _, r := range append(want, nil) {
			got, err := merged.nextValue()
			noError(err)
			if !isEqual(got, r) {
				t.Fatalf("round %d restores %v, want %v", round, got, r)
			}
		}
	}
}
