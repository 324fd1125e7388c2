package request

import (
	"testing"

	"github.com/ringd/ringd/internal/access/admission"
	"github.com/ringd/ringd/internal/base/memory"
)

// A write above the limit does not have to be alone, and keeps out only other writes.
func TestWriteAboveTheLimit(t *testing.T) {
	c := New(nil, nil)
	c.LimitBytes(memory.Unpooled(100))
	for _, step := range []struct {
		bytes   int
		refused bool
	}{{99, false}, {500, false}, {0, false}, {1, true}} {
		if err := c.reserveWrite(0, step.bytes); (err != nil) != step.refused {
			t.Errorf("%d bytes: %v", step.bytes, err)
		}
	}
}

func TestNoTenantTakesAllWriteBytes(t *testing.T) {
	c := New(nil, nil)
	c.LimitBytes(memory.Unpooled(1600))
	for tenant, want := range []int{1600, 100, 100, 100, 0} {
		got := 0
		for got < 5000 && c.reserveWrite(admission.Tenant(tenant), 10) == nil {
			got += 10
		}
		if got != want {
			t.Errorf("tenant %d gets %d bytes, want %d", tenant, got, want)
		}
	}
	c.releaseWrite(1, 100)
	if err := c.reserveWrite(4, 100); err != nil {
		t.Errorf("after a release: %v", err)
	}
}
