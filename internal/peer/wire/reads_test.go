package wire

import (
	"errors"
	"testing"

	"google.golang.org/protobuf/encoding/prototext"

	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/replica"
)

func TestGoldenFrameOfReads(t *testing.T) {
	messages := []replica.Message{
		replica.Reads{Class: 3, BytesMax: 4096, Keys: []replica.KeyRead{
			{Partition: 7, Key: replica.Key{Type: "t", Bucket: "b", Key: "k\xff"}, Full: true}, {Key: replica.Key{Type: "t", Bucket: "c", Key: "l"}},
		}},
		replica.ReadsAnswer{Reports: []replica.KeyReport{{Answered: true, Voted: true, Accepted: 5, Merged: 4, Object: []byte("o")}, {}}},
	}
	checkGolden(t, frameOf(t, messages, false), "testdata/frame.v8-reads.hex")
}

func TestMalformedReads(t *testing.T) {
	for _, text := range []string{
		`reads{bytes_max:1}`, `reads{keys:"\0\0" partitions:1 full:true}`, `reads{bytes_max:1 keys:"\0\0" full:true}`,
		`reads{bytes_max:1 keys:"\xff" partitions:1 full:true}`, `reads_answer{answered:true}`,
	} {
		packed := new(peerpb.Envelope)
		if err := prototext.Unmarshal([]byte("id:1 "+text), packed); err != nil {
			t.Fatal(err)
		}
		if _, err := decode(packed, epoch0); !errors.Is(err, ErrMalformed) {
			t.Errorf("%s: %v", text, err)
		}
	}
}
