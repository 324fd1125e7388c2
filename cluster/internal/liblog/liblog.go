// Package liblog classifies the lines that raft and memberlist log. A real error becomes an event. All
// other lines are written at the debug level, including those that only say that another member is down:
// the libraries repeat them several times a second, and the event MemberLost says the same once.
package liblog

import (
	"log"
	"log/slog"
	"slices"
	"strings"

	"github.com/hashicorp/go-hclog"

	"github.com/ringd/ringd/internal/base/event"
)

// raftRoutine lists the prefixes of raft errors that are expected whenever a member restarts or an
// election is held.
var raftRoutine = []string{
	"failed to heartbeat to", "failed to appendEntries to", "failed to make requestVote RPC",
	"failed to send snapshot to",
	"failed to decode incoming command", "failed to flush response", "failed to accept connection",
	"peer has newer term",
}

// gossipRoutine has the prefixes of memberlist's routine errors and warnings, in lower case.
var gossipRoutine = []string{
	"failed fallback tcp ping", "push/pull with", "failed to push local state", "failed to read remote state",
	"failed to receive", "failed to send", "failed to forward ack", "refuting ", "got ping for unexpected node",
	// Logged when a member returns at a new address, until gossip has dropped the old address.
	"conflicting address for",
	// Package gossipwire encrypts gossip, so memberlist does not know whether it is encrypted.
	"binding to public address without encryption",
}

func hasAnyPrefix(text string, prefixes []string) bool {
	return slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(text, p) })
}

// ForRaft returns a logger for raft.
func ForRaft(to *slog.Logger) hclog.Logger {
	return hclog.New(&hclog.LoggerOptions{Output: raftLogAdapter{to}, Level: hclog.Info, DisableTime: true})
}

// raftLogAdapter forwards raft's log lines, such as "[ERROR] failed to get log: index=7", to slog.
// The hclog.Logger that writes them must have no name.
type raftLogAdapter struct{ log *slog.Logger }

func (l raftLogAdapter) Write(line []byte) (int, error) {
	level, text := cutLevel(line)
	// Raft's warnings are all about elections, and about followers that catch up.
	if level == "ERROR" && !hasAnyPrefix(text, raftRoutine) {
		event.RaftError.Report(l.log, "detail", text)
	} else {
		l.log.Debug("raft: " + text)
	}
	return len(line), nil
}

// ForMemberlist returns a logger for memberlist.
func ForMemberlist(to *slog.Logger) *log.Logger { return log.New(gossipLogAdapter{to}, "", 0) }

// gossipLogAdapter forwards memberlist's log lines, such as "[ERR] memberlist: Failed to decode
// ping", to slog.
type gossipLogAdapter struct{ log *slog.Logger }

func (l gossipLogAdapter) Write(line []byte) (int, error) {
	level, text := cutLevel(line)
	text = strings.TrimPrefix(text, "memberlist: ")
	if (level == "ERR" || level == "ERROR" || level == "WARN") && !hasAnyPrefix(strings.ToLower(text), gossipRoutine) {
		event.GossipError.Report(l.log, "detail", text)
	} else {
		l.log.Debug("memberlist: " + text)
	}
	return len(line), nil
}

// cutLevel splits a line that begins with its level in brackets.
func cutLevel(line []byte) (level, text string) {
	level, text, found := strings.Cut(string(line), "]")
	if !found {
		level, text = "", level
	}
	return strings.TrimPrefix(level, "["), strings.TrimSpace(text)
}
