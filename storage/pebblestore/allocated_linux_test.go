package pebblestore

import (
	"path/filepath"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

func TestDiskBytesHaveTheRoomOfLogs(t *testing.T) {
	dir := t.TempDir()
	s, err := Open(dir, roomOptions(t, vfs.Default))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	mustPut(t, s, "k", "v")
	logs, err := filepath.Glob(filepath.Join(dir, "*.log"))
	var stat syscall.Stat_t
	if err != nil || len(logs) == 0 || syscall.Stat(logs[len(logs)-1], &stat) != nil {
		t.Fatalf("the logs are %q: %v", logs, err)
	}
	if m := s.Metrics(); m.DiskBytes < uint64(stat.Blocks)*512 || m.DiskBytes-m.LogRoomBytes > 100<<10 {
		t.Errorf("the log has %d blocks, but the store takes %d bytes, %d of them in advance", stat.Blocks, m.DiskBytes, m.LogRoomBytes)
	}
}
