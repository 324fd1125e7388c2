package waves

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestWhoWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sizes := make(chan int, 1000)
		const inFlightMin = CheapInFlightMin
		w := New(inFlightMin, func(wave []int) { sizes <- len(wave) })
		add := func(n int) {
			for i := range n {
				w.Add(i)
			}
		}
		expect := func(what string, want ...int) {
			t.Helper()
			synctest.Wait()
			var got []int
			for len(sizes) > 0 {
				got = append(got, <-sizes)
			}
			if !slices.Equal(got, want) {
				t.Fatalf("%s: waves of %v, want %v", what, got, want)
			}
		}
		ones := func(n int) []int { return slices.Repeat([]int{1}, n) }

		add(inFlightMin)
		expect("few requests", ones(inFlightMin)...)
		add(inFlightMin/share + 2)
		expect("a crowd", inFlightMin/share)
		time.Sleep(Within)
		expect("those that are left over", 2)
		add(1)
		expect("one more")
		w.Done(inFlightMin + inFlightMin/share + 2)
		expect("after the others have ended", 1)
		w.Done(1)

		w.mu.inFlight = 3 * SizeMax
		add(SizeMax)
		expect("a large crowd", SizeMax)
	})
}
