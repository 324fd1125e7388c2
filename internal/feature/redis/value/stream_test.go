package value

import (
	"bytes"
	"testing"
)

func TestGoldenStream(t *testing.T) {
	s := Stream{}.Append(StreamID{1, 2}, []string{"f", "v"}).Append(StreamID{3, 4}, []string{"", ""}).Without(StreamID{3, 4})
	g, _ := s.Group("g")
	g.Last, g.Read = StreamID{1, 2}, 1
	s = s.WithGroup(g)
	c, _ := s.Consumer(g, "c")
	c.Seen = 9
	s = s.WithConsumer(g, c).WithDelivery(g, c, PendingEntry{ID: g.Last, Time: 8, Count: 7})

	const id = "0000000000000001 0000000000000002"
	want := fromHex(t, "0306 9a01"+ // form, type and size
		"0304 0304 02 02"+ // Last, MaxDeleted, Added and the serial number
		"0001 00 10"+id+"04 01660176"+ // entries
		"0001 00 0167 05 0102 02 0101"+ // groups
		"0001 00 020163 05 09 00 020102"+ // consumers
		"0001 00 020102 0163"+ // names
		"0001 00 1101"+id+"05 08 07 020102"+ // pending
		"0001 00 120102"+id+"00") // owned
	if got := Append(nil, s); !bytes.Equal(got, want) {
		t.Errorf("the stream is stored as %x, want %x", got, want)
	}
	if decoded, err := Decode(want, nil); err != nil || !bytes.Equal(Append(nil, decoded), want) {
		t.Errorf("the stream is decoded as %v, %v", decoded, err)
	}
}
