// Package stopcheck collects the facts from which package stoppolicy decides whether a member may
// stop. It serves "ringctl ok-to-stop", the HTTP route /ok-to-stop, and members in pods. The same
// facts tell whether the data of a lost member can be rebuilt.
//
// The caller must answer each [ReportQuery] of another member.
package stopcheck

import (
	"context"
	"strings"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster"
	grpcfront "github.com/ringd/ringd/internal/front/grpc"
	"github.com/ringd/ringd/internal/member/stoppolicy"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// confirmWithin bounds the wait for the leader's cluster state. Together with the two seconds of a
// query, it is less than the default timeout of clients.
const confirmWithin = 2 * time.Second

// Config holds the dependencies of a Checker.
type Config struct {
	Self ring.MemberID
	Node *cluster.Node
	// Report returns this member's status, which other members request with ReportQuery.
	Report func() stoppolicy.MemberStatus
	// CheckServing returns an error while this member is starting or stopping.
	CheckServing func() error
}

// Checker serves ringd.v1.Stops.
type Checker struct {
	ringdv1.UnimplementedStopsServer
	config Config
}

// New returns a Checker.
func New(config Config) *Checker { return &Checker{config: config} }

// Collect sets the fields State, Voters and Reports of f.
func (c *Checker) Collect(ctx context.Context, f *stoppolicy.DecisionInput) {
	f.State = c.config.Node.State()
	f.Voters = c.config.Node.Voters()
	f.Reports = c.survey(ctx, f.State.Members)
}

// CheckStop implements ringdv1.StopsServer.
func (c *Checker) CheckStop(ctx context.Context, r *ringdv1.CheckStopRequest) (*ringdv1.CheckStopResponse, error) {
	out, err := c.Check(ctx, r.Member)
	return out, grpcfront.StatusOf(err)
}

// Check says whether the member with the given name may stop. An empty name means this member.
func (c *Checker) Check(ctx context.Context, name string) (*ringdv1.CheckStopResponse, error) {
	if err := c.config.CheckServing(); err != nil {
		return nil, err
	}
	isConfirmed := c.confirmState(ctx)
	f := stoppolicy.DecisionInput{Self: c.config.Self}
	c.Collect(ctx, &f)
	if name != "" {
		m, ok := f.MemberAtHost(name)
		if !ok {
			return nil, replica.ReasonNoMember.Errorf("there is no member %q", name)
		}
		f.Self = m.ID
	}
	d := stoppolicy.Check(f, isConfirmed)
	out := &ringdv1.CheckStopResponse{Member: f.State.NameOf(f.Self), Ok: d.Action == stoppolicy.Stop, Reason: d.Reason}
	if types := stoppolicy.TypesWithoutSpare(f.State, f.Self); len(types) > 0 {
		out.Warning = "these bucket types need all owners of a key, so their requests may fail or miss values during the stop: " +
			strings.Join(types, ", ")
	}
	return out, nil
}

// confirmState fetches the leader's cluster state, and reports whether that has succeeded.
func (c *Checker) confirmState(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, confirmWithin)
	defer cancel()
	return c.config.Node.Refresh(ctx) == nil
}
