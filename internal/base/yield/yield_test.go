package yield

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"
)

func TestYieldsOfTenMillisecondsOfWork(t *testing.T) {
	for name, c := range map[string]struct {
		isEnabled bool
		wait      time.Duration
		want      int
	}{
		"disabled":  {false, 0, 0},
		"enabled":   {true, 0, 40},
		"saturated": {true, 4 * time.Millisecond, 5},
	} {
		synctest.Test(t, func(t *testing.T) {
			y, yields := New(), 0
			y.SetEnabled(c.isEnabled)
			y.handOver = func() {
				yields++
				handOver()
				time.Sleep(c.wait)
			}
			for range 200 {
				y.Yield()
				time.Sleep(50 * time.Microsecond)
			}
			if yields != c.want {
				t.Errorf("%s: %d yields, want %d", name, yields, c.want)
			}
		})
	}
}

func TestNilYielderWritesEverything(t *testing.T) {
	var y *Yielder
	var got bytes.Buffer
	want := bytes.Repeat([]byte("abc"), chunkBytes+1)
	if err := y.Write(&got, want); err != nil || !bytes.Equal(got.Bytes(), want) {
		t.Errorf("wrote %d of %d bytes: %v", got.Len(), len(want), err)
	}
}
