package restoring

import (
	"slices"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/format/redisrecord"
	"github.com/ringd/ringd/internal/testing/fakecluster"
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

// The headers show no move, as when a type is created again during a backup. A stream can be read only once.
func TestOverwriteDeletesNoKeyThatHasMoved(t *testing.T) {
	b := backup{base: new(backup), records: inPartitions(
		"t/b/down -t/b/gone -t/b/set/x -t/b/set/y -t/b/twice/x -t/b/twice/y -t/b/up",
		"-t/b/down -t/b/set/pruned t/b/set/x -t/b/set/z -t/b/twice/x t/b/up t/c/gone",
		"-u/b/up",
	)}
	const want = "t/b/down t/b/set/x -t/b/set/z t/b/up t/c/gone -t/b/twice/x -t/b/twice/y -t/b/gone -u/b/up"
	c := newTarget(t)
	c.Overwrite = true
	for _, b.isStream = range []bool{false, true} {
		_, err := c.restore(b, nil)
		if got := c.sentRecords(); got != want || err != nil {
			t.Errorf("as a stream %t: got %s, %v", b.isStream, got, err)
		}
	}
}

func TestOverwriteDeletesNoRedisKeyThatHasMoved(t *testing.T) {
	b := backup{base: new(backup), records: inPartitions("-redis/0/g/b", "-redis/0/g/a redis/0/g/b -redis/0/g/c", "-redis/0/g/b")}
	b.BucketTypes = backupfile.BucketTypes{{Name: redisrecord.Type, N: 3}}
	for _, r := range b.records {
		r.Entry = redisrecord.KeyEntry(0, string(r.Entry.GetElement()))
	}
	c := newTarget(t)
	c.Overwrite = true
	_, err := c.restore(b, func(request any) (any, error) {
		if _, ok := request.(*ringdv1.StatusRequest); ok {
			return &ringdv1.StatusResponse{ClusterId: fakecluster.ClusterID, UptimeSeconds: 3600}, nil
		}
		return nil, nil
	})
	check(t, err)
	var deleted []string
	for _, r := range c.requests[0].Records {
		if r.Deleted {
			deleted = append(deleted, redisrecord.Name(r))
		}
	}
	if !slices.Equal(deleted, []string{"a", "c"}) {
		t.Errorf("%q were deleted", deleted)
	}
}
