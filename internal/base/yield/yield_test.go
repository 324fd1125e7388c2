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
		"disabled": {false, 0, 0},
		"enabled":  {true, 0, 40},
		"busy":     {true, 4 * time.Millisecond, 40},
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

func TestWorkGetsAThirdOfASaturatedMachine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		y := New()
		y.SetEnabled(true)
		y.handOver = func() { time.Sleep(10 * time.Millisecond) }
		time.Sleep(time.Hour) // idle time must earn no more than creditMax
		const work, step = 10 * time.Second, 250 * time.Microsecond
		began := time.Now()
		for range work / step {
			y.Yield()
			time.Sleep(step)
		}
		if took := time.Since(began); took < 30*time.Second || took > 33*time.Second {
			t.Errorf("%v of work took %v, want three times as long, and the credit", work, took)
		}
	})
}

func TestNilYielderWritesEverything(t *testing.T) {
	var y *Yielder
	var got bytes.Buffer
	want := bytes.Repeat([]byte("abc"), chunkBytes+1)
	if err := y.Write(&got, want); err != nil || !bytes.Equal(got.Bytes(), want) {
		t.Errorf("wrote %d of %d bytes: %v", got.Len(), len(want), err)
	}
}
