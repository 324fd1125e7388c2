package faultfs

import (
	"fmt"
	"testing"
)

func TestCloseLeavesOtherMountsAlone(t *testing.T) {
	for i := range 200 {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			t.Parallel()
			script(t, mount(t), "write a 1")
		})
	}
}
