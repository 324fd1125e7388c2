package restoring

import (
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/backup/backupfile"
)

// inPartitions returns the records of each text in a partition of its own.
func inPartitions(texts ...string) (all []*ringdv1.Record) {
	for partition, text := range texts {
		for _, r := range recordsOf(text) {
			r.Partition = uint32(partition)
			all = append(all, r)
		}
	}
	return all
}

func TestOverwriteDeletesNoKeyThatHasMoved(t *testing.T) {
	b := backup{records: inPartitions(
		"t/b/down -t/b/gone -t/b/set/x -t/b/set/y -t/b/twice/x -t/b/up",
		"-t/b/down t/b/set/x -t/b/set/z -t/b/twice/x t/b/up t/c/gone",
		"-u/b/up",
	)}
	const want = "t/b/down -t/b/gone -t/b/twice/x t/b/set/x -t/b/set/z t/b/up t/c/gone -u/b/up"
	c := newTarget(t)
	c.Overwrite = true
	usual := windowKeysMax
	defer func() { windowKeysMax = usual }()
	for _, windowKeysMax = range []int{1, 2, usual} {
		_, err := c.restore(b, nil)
		if got := c.sentRecords(); got != want || err != nil {
			t.Errorf("with windows of %d keys: got %s, %v", windowKeysMax, got, err)
		}
	}
}

func TestAStreamDeletesNoKeyOfATypeThatMayHaveMoved(t *testing.T) {
	c := newTarget(t)
	c.Overwrite = true
	for _, former := range []string{`n:3 separator:"/"`, "n:3 shared:true"} {
		b := backup{isStream: true, records: inPartitions("t/b/k", "-t/b/k -u/b/k")}
		b.base = &backup{records: inPartitions("", "t/b/k u/b/k")}
		b.base.BucketTypes = backupfile.BucketTypes{typeOf(t, former), {Name: "u", N: 3}}
		_, err := c.restore(b, nil)
		if got := c.sentRecords(); got != "t/b/k -u/b/k" || err != nil || !c.noted("no key of bucket type t is deleted") {
			t.Errorf("%s: got %s, %v, and the notes %q", former, got, err, c.notes)
		}
	}
}
