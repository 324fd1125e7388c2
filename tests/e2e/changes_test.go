package e2e

import (
	"bufio"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/proctest"
)

// A follower prints a later write and ends at Ctrl-C. A closed pipe loses no event. A restored cluster has the feed.
func TestChangesWithRingctl(t *testing.T) {
	t.Parallel()
	s, dir := newSite(t, 3, 8), t.TempDir()
	s.agree("bucket-type update default --feed-retention 2h")
	b, read := s.bucket("default", "b"), []string{"changes", "b", "--position-file", filepath.Join(t.TempDir(), "position")}
	s.put(b, "first", "1")

	follower := s.command(append(read, "--follow")...)
	out, err := follower.StdoutPipe()
	s.check(err, follower.Start())
	defer time.AfterFunc(3*proctest.Within, func() { _ = follower.Process.Kill() }).Stop()
	lines := bufio.NewScanner(out)
	await := func(key string) {
		for lines.Scan() {
			if strings.HasPrefix(lines.Text(), "written\tb\t"+key+"\t") {
				return
			}
		}
		t.Fatalf("the follower has ended before it printed %s: %v", key, follower.Wait())
	}
	await("first")
	s.put(b, "second", "2")
	await("second")
	s.check(follower.Process.Signal(os.Interrupt), follower.Wait())

	s.put(b, "third", "3", client.W(client.All)) // a reader that does not follow asks one owner, and only once
	reader, writer, err := os.Pipe()
	s.check(err, reader.Close())
	unheard := s.command(append(read, "--follow")...)
	unheard.Stdout = writer
	s.check(unheard.Run(), writer.Close())
	s.equal("the event after a closed pipe", slices.Contains(strings.Fields(s.run(read...)), "third"), "true")

	s.run("backup", dir)
	other := newSite(t, 1, 8)
	other.run("restore", dir)
	s.equal("the restored retention", strings.Contains(other.run("bucket-type", "describe", "default"), "2h0m0s"), "true")
	s.equal("a restored key in the feed", strings.Contains(other.run("changes", "b"), "third"), "true")
	other.fails("another cluster", "", read...)
}
