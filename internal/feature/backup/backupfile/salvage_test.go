package backupfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/bulk/records"
)

// framed returns a stream with a frame for each key. Each value begins with the given text.
func framed(t *testing.T, keys, text string, valueBytes int) []byte {
	var out bytes.Buffer
	w, err := NewWriter(&out, Header{})
	check(t, err)
	for _, key := range []byte(keys) {
		value := make([]byte, valueBytes)
		rand.NewChaCha8([32]byte{key}).Read(value)
		copy(value, text)
		check(t, w.Add(&ringdv1.Record{Key: &ringdv1.Key{BucketType: "t", Key: []byte{key}}, Siblings: []*ringdv1.Sibling{{Value: value}}}))
		check(t, w.flush())
	}
	check(t, w.End(time.Time{}))
	return out.Bytes()
}

// salvaged salvages a chain of full pieces of one section. It returns each key with the first byte of its value or with
// "-", and then the losses.
func salvaged(t *testing.T, streams ...[]byte) string {
	section := records.Section{BucketType: "t"}
	var chain Chain
	for i, stream := range streams {
		open := func() io.Reader { return bytes.NewReader(stream) }
		layer := Layer{Full: []uint32{0}, Sections: []StoredSection{{Section: section, Open: open, OpenDamaged: open}}}
		chain = append(chain, &Backup{Header: Header{Number: i + 1}, Layers: []Layer{layer}})
	}
	chain, losses, err := chain.Salvage(t.Context(), SalvageConfig{
		Sections: []records.Section{section},
		IsCorruption: func(err error) bool {
			return errors.Is(err, ErrCorrupt) || errors.Is(err, ErrTruncated) || errors.Is(err, ErrNoBackup)
		},
	})
	check(t, err)
	merged, err := chain.WithoutReplaced().Merge()
	check(t, err)
	var got []string
	for {
		r, err := merged.Next()
		check(t, err)
		if r == nil {
			break
		} else if r.Deleted {
			got = append(got, fmt.Sprintf("%s-", r.Key.Key))
		} else {
			got = append(got, fmt.Sprintf("%s%.1s", r.Key.Key, r.Siblings[0].Value))
		}
	}
	for _, l := range losses {
		got = append(got, fmt.Sprint("loss in ", l.Number))
	}
	return strings.Join(got, " ")
}

func zeroed(stream []byte, from, to int) []byte {
	stream = bytes.Clone(stream)
	clear(stream[from:to])
	return stream
}

func TestASalvageTakesOlderRecordsOnlyForTheGaps(t *testing.T) {
	const size = 70_000
	first, second := framed(t, "abcdef", "1", size), framed(t, "acdef", "2", size)
	for want, streams := range map[string][][]byte{
		"a2 c2 d2 e2 f2":              {nil, second},
		"a1 b1 c1 d1 e1 f1 loss in 2": {first, nil},
		"a2 b- c2 d1 e2 f2 loss in 2": {first, zeroed(second, 5*size/2, 5*size/2+8)},
		"a2 b- c2 d1 e1 f2 loss in 2": {first, zeroed(second, 5*size/2, 7*size/2)},
		"a2 b- c2 d1 e1 f1 loss in 2": {first, second[:5*size/2]},
		"a1 b1 c2 d2 e2 f2 loss in 2": {first, zeroed(second, 0, size/2)},
		"a1 c1 e1 f1 loss in 1":       {zeroed(zeroed(first, 3*size/2, 3*size/2+8), 7*size/2, 7*size/2+8)},
	} {
		if got := salvaged(t, streams...); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestASalvageIgnoresABackupThatIsStoredAsAValue(t *testing.T) {
	inner := framed(t, "xy", "9", 100)
	outer := framed(t, "ab", "1"+string(framed(t, "p", "", 5000))+string(inner), 70_000)
	if !bytes.Contains(outer, inner) {
		t.Fatal("the value was compressed")
	}
	if got, want := salvaged(t, zeroed(outer, 0, 1000)), "b1 loss in 1"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
