package store

import (
	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
)

// loopEffortMax is the most work, in bytes as estimated by effortOf, that an event loop does for
// one Redis keyset at a time. That much work takes about a millisecond. Larger jobs get a
// goroutine, so that they don't delay other keysets.
const loopEffortMax = 256 << 10

// effortOf estimates the cost of executing s, in bytes processed, on a keyset whose encoded size is
// keysetBytes.
func effortOf(s *keyset.Step, keysetBytes int) int {
	if keyset.ArePaged(s.Entries) { // once these entries are written, later steps may block to load their pages
		return loopEffortMax + 1
	}
	for _, args := range s.Commands {
		if row, _ := command.Find(args); row != nil && mayTakeLong(row) {
			return loopEffortMax + 1
		}
	}
	return s.Size() + max(len(s.Commands), 1)*keysetBytes
}

// mayTakeLong reports whether a command can take much longer than the sizes of its arguments and its keys suggest.
func mayTakeLong(row *command.Spec) bool {
	switch row.Name {
	case "lcs", "setrange", "setbit", "bitfield", "bitop", "hrandfield", "srandmember",
		"zrandmember", "hscan", "sscan", "zscan":
		return true
	}
	return row.Is(command.Scripted)
}
