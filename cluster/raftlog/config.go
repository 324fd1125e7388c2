package raftlog

import (
	"cmp"
	"context"
	"log/slog"
	"net"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/ring"
)

// Disk is what a log needs to keep its files, and to tell whether they have lost writes.
type Disk struct {
	Dir *datadir.Dir
	// Progress gets the summary of the log after each write.
	Progress *datadir.ProgressTracker
	Logger   *slog.Logger
	// Failed is called with an error of the disk after which the member must shut down.
	Failed func(error)

	// Seen returns the latest position of the named log at which a witness, another member, has seen this one.
	Seen func(log string) datadir.LogSummary
	// Opened is called with the position at which the log was found. If it returns an error, Start fails.
	Opened func(datadir.LogSummary) error
	// Written is called with each later position, once that is durable.
	Written func(datadir.LogSummary)
}

// Config holds the arguments of Start.
type Config struct {
	Disk
	// Name is the name of the log; see state.State.Log.
	Name string
	// Begin bootstraps the log with this member as the only voter, unless the log has begun or was lost.
	Begin bool
	FSM   raft.FSM
	// CheckState returns an error while the member must copy its state to no follower.
	CheckState func() error

	// Listen returns the listener for other members' connections to the named log.
	Listen func(log string) net.Listener
	// Dial connects to the same log of another member, within the timeout. ctx ends when the log is closed.
	Dial func(ctx context.Context, to ring.MemberID, timeout time.Duration) (net.Conn, error)
	// IsAlive reports whether gossip sees the given member. It is only called in large clusters.
	IsAlive func(ring.MemberID) bool

	// The fields below are for tests. Zero values select the defaults.
	Heartbeat     time.Duration
	CommitTimeout time.Duration
	SnapshotAfter uint64
	WrapLogs      func(raft.LogStore) raft.LogStore
}

func (config Config) forRaft(logger hclog.Logger) *raft.Config {
	c := raft.DefaultConfig()
	c.LocalID = raft.ServerID(config.Dir.ID().String())
	c.HeartbeatTimeout = raftHeartbeat
	c.ElectionTimeout = raftElection
	c.LeaderLeaseTimeout = raftLease
	c.CommitTimeout = raftCommit
	if h := config.Heartbeat; h > 0 {
		c.HeartbeatTimeout = h
		c.ElectionTimeout = h
		c.LeaderLeaseTimeout = h * 4 / 5
		c.CommitTimeout = h / 10
	}
	c.CommitTimeout = cmp.Or(config.CommitTimeout, c.CommitTimeout)
	after := cmp.Or(config.SnapshotAfter, snapshotAfter)
	c.SnapshotThreshold = after
	c.TrailingLogs = after
	c.Logger = logger
	return c
}
