package e2e

import (
	"syscall"
	"testing"

	"github.com/ringd/ringd/internal/testing/proctest"
)

func TestMemberServesWithoutAReaderOfItsLog(t *testing.T) {
	t.Parallel()
	// The shell gives the member a named pipe as its log, and closes the pipe's only reader.
	brokenPipe := proctest.Wrap("sh", "-c", `mkfifo "$0" && exec 3<>"$0" 2>"$0" 3<&- && exec "$@"`, t.TempDir()+"/log")
	c := proctest.StartPartitioned(t, 1, 8, brokenPipe)
	m := c.Members[0]
	m.Signal(syscall.SIGHUP) // which it logs at every level
	c.Ctl().Must(t, "put", "orders", "1", "paid")
	m.Stop()
	if err := m.Err(); err != nil || m.Log() != "" {
		t.Errorf("the member has ended with %v, and logged %q", err, m.Log())
	}
}
