package admin

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/ring"
)

func TestWireWarnings(t *testing.T) {
	for _, c := range []struct {
		wires []uint32 // of members a, b, c; c is gone for good
		want  string
	}{
		{[]uint32{5, 5, 4}, ""},
		{[]uint32{4, 4, 5}, ""},
		{[]uint32{5, 4, 5}, "version 4 is spoken until all members speak 5; on the older one: b"},
		{[]uint32{5, 4, 3}, "version 4 is spoken until all members speak 5; on the older one: b"},
	} {
		s := &state.State{Members: make(map[ring.MemberID]state.Member)}
		for i, wire := range c.wires {
			id := ring.MemberID{15: byte(i + 1)}
			s.Members[id] = state.Member{ID: id, Name: string(rune('a' + i)), WireVersion: wire, Gone: i == 2}
		}
		if got := fmt.Sprint(wireWarnings(s)); got != "["+c.want+"]" && (c.want == "" || !strings.Contains(got, c.want)) {
			t.Errorf("%v: %s", c.wires, got)
		}
	}
}
