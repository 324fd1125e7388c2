package spotcheck

import (
	"context"
	"errors"
	"fmt"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/internal/feature/bulk/records"
)

const (
	// uptimeLead is how far a mark reaches into the past. Members report their uptime in whole seconds,
	// so a restart right after the mark would otherwise go unnoticed.
	uptimeLead = 2 * time.Second
	// uptimeWithin is the timeout for asking one member for its uptime.
	uptimeWithin = 10 * time.Second
)

// ErrRolledBack means that the cluster may have gone back to an earlier state.
var ErrRolledBack = errors.New("the cluster may have lost writes")

// clusterMark identifies an unbroken run of a cluster.
type clusterMark struct {
	Generation uint64 `json:"generation"`
	// RunningSince is a time, by this machine's clock, since which a member with data has been running.
	RunningSince time.Time `json:"running_since"`
}

// CheckCluster returns ErrRolledBack if the cluster has been recovered since the last check, or if all its
// members have restarted since. Regular checks keep a rolling restart from counting as that.
func (e *Evidence) CheckCluster(ctx context.Context, cluster records.BulkClient) error {
	e.mu.Lock()
	last := e.mu.Cluster
	e.mu.Unlock()
	return cluster.Retry(ctx, func(ctx context.Context) error {
		mark, err := markCluster(ctx, cluster.Client, &last)
		if err != nil {
			return err
		}
		e.mu.Lock()
		defer e.mu.Unlock()
		e.mu.Cluster = mark
		return nil
	})
}

// markCluster returns the cluster's present mark. It fails if the run of last, which may be nil, has ended.
func markCluster(ctx context.Context, c *client.Client, last *clusterMark) (clusterMark, error) {
	var needed time.Duration
	if last != nil {
		needed = time.Since(last.RunningSince).Truncate(time.Second)
	}
	status, err := c.Admin().Status(ctx, &ringdv1.StatusRequest{})
	if err != nil {
		return clusterMark{}, err
	}
	generation := status.GetEpoch().GetGeneration()
	if last != nil && generation != last.Generation {
		return clusterMark{}, fmt.Errorf("%w in a recovery", ErrRolledBack)
	}
	uptime := uptimeOf(status)
	if uptime < needed || cli.IsGateway(status.Self) {
		uptime, err = longestUptime(ctx, c, status)
		if err != nil {
			return clusterMark{}, err
		}
	}
	// A negative duration means that the clock was set back, so uptimes prove nothing.
	if uptime < needed || needed < 0 {
		return clusterMark{}, fmt.Errorf("%w: all members have restarted, perhaps from disk snapshots", ErrRolledBack)
	}
	return clusterMark{generation, time.Now().Add(-min(uptime, uptimeLead))}, nil
}

// longestUptime returns the longest uptime of the members with data. If none of them can be reached, it
// returns that in the status of the member that was asked first.
func longestUptime(ctx context.Context, c *client.Client, first *ringdv1.StatusResponse) (time.Duration, error) {
	answers, err := cli.AskAll(ctx, c, func(m *ringdv1.Member, admin ringdv1.AdminClient) (*ringdv1.StatusResponse, error) {
		if m.Liveness == ringdv1.Member_DEAD {
			return nil, nil
		}
		ctx, cancel := context.WithTimeout(ctx, uptimeWithin)
		defer cancel()
		return admin.Status(ctx, &ringdv1.StatusRequest{})
	})
	var longest *ringdv1.StatusResponse
	for _, a := range answers {
		if a.Said != nil && uptimeOf(a.Said) >= uptimeOf(longest) {
			longest = a.Said
		}
	}
	if longest == nil {
		longest = first
	}
	return uptimeOf(longest), err
}

func uptimeOf(status *ringdv1.StatusResponse) time.Duration {
	return time.Duration(status.GetUptimeSeconds()) * time.Second
}
