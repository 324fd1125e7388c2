package causal_test

import (
	"maps"
	"reflect"
	"slices"
	"testing"

	"github.com/ringd/ringd/replica/causal"
)

func TestDecodingOverAnObjectLeavesNothingOfIt(t *testing.T) {
	all := append(slices.Collect(maps.Values(golden)), lockedRegister())
	for _, before := range all {
		for _, next := range all {
			encoded := causal.AppendObject(nil, next)
			want, _ := causal.DecodeObject(encoded)
			old, _ := causal.DecodeObject(causal.AppendObject(nil, before))
			if got, err := causal.DecodeObjectOver(encoded, old); err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("over %+v, %+v came back as %+v: %v", before, want, got, err)
			}
		}
	}
}
