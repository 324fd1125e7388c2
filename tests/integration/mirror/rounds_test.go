package mirror_test

import (
	"fmt"
	"strings"
	"testing"
)

// Each value fills a round, and no round waits for the one before it.
func testRoundsOverlap(t *testing.T, home, standby site) {
	value := strings.Repeat("x", 600<<10)
	var keys []string
	for i := range 3 {
		keys = append(keys, inFirstSection(home, fmt.Sprint(i, "-")))
		home.put(keys[i], value)
	}
	copier, h := standby.copyHanging(home, keys...)
	for _, key := range keys {
		h.awaitCopy(t, key)
	}
	for _, gate := range h.gates {
		close(gate)
	}
	copier.awaitCaughtUp()
	for _, key := range keys {
		standby.await(key, value)
	}
}

// Changes pile up at the source while the mirror is busy, also several of one key.
func testBacklog(t *testing.T, home, standby site) {
	const keys = 300
	copier, h := standby.copyHanging(home, "first")
	copier.awaitCaughtUp()
	home.put("first", "1")
	h.awaitCopy(t, "first")
	for i := range keys + 50 {
		home.put(fmt.Sprint(i%keys), fmt.Sprint(i))
	}
	home.delete("first")
	close(h.gates["first"])
	for i := 50; i < keys+50; i++ {
		standby.await(fmt.Sprint(i%keys), fmt.Sprint(i))
	}
	standby.await("first", "")
}
