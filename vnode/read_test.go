package vnode_test

import (
	"strings"
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// TestLargeValuesAreLeftOut: a vnode does not read values that have more bytes than the request allows. It answers
// how large they are.
func TestLargeValuesAreLeftOut(t *testing.T) {
	b := newBench(t)
	b.step(put("w", "k", strings.Repeat("v", 1000), nil))
	b.sync()
	for most, isWhole := range map[int]bool{0: true, 999: false, 1000: true} {
		a := b.step(request("r", replica.Read{Key: testKey("k"), Full: true, BytesMax: most}))["r"][0].(replica.ReadAnswer)
		o, err := causal.DecodeObject(a.Object)
		if err != nil || replica.SizeOf(o).Bytes != 1000 || o.Siblings[0].Apart == isWhole {
			t.Errorf("at most %d bytes: %+v, %v", most, o, err)
		}
	}
}
