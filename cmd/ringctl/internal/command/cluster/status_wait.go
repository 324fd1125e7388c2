package cluster

import (
	"context"
	"sync"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/internal/base/clock"
)

// readyPause is the time between two checks of "status --wait".
const readyPause = 250 * time.Millisecond

// awaitStatus returns the cluster's status and health. If the given duration is positive, it polls
// for up to that long until the cluster is ready. It fails immediately on permanent errors, such as
// a wrong password.
func awaitStatus(
	ctx context.Context, ctl *cli.Session, within time.Duration,
) (*ringdv1.StatusResponse, *ringdv1.HealthResponse, error) {
	for deadline := time.Now().Add(within); ; {
		v, err := collectStatus(ctx, ctl)
		if err == nil && within > 0 {
			err = v.checkReady()
		}
		switch failure := exit.Of(err); {
		case err == nil:
			return v.status, v.health, nil
		case within <= 0, !isUnanswered(err):
			return nil, nil, err
		case time.Until(deadline) < readyPause:
			return nil, nil, exit.New(exit.Unavailable, failure.Hint, "the cluster is not ready after %v: %s",
				within, failure.Message)
		}
		if !clock.Sleep(ctx, readyPause) {
			return nil, nil, exit.ErrInterrupted
		}
	}
}

// isUnanswered reports whether err says that members are unavailable or slow, so that waiting may help.
func isUnanswered(err error) bool {
	code := exit.Of(err).Code
	return code == exit.Unavailable || code == exit.Unknown
}

// statusResponses holds the status and health responses collected from the members.
type statusResponses struct {
	status *ringdv1.StatusResponse
	// others holds the status responses of the other members, with nil for any that did not respond.
	others []*ringdv1.StatusResponse
	health *ringdv1.HealthResponse
	// healthErr says why health is unknown, or is nil.
	healthErr error
}

func collectStatus(ctx context.Context, ctl *cli.Session) (v statusResponses, err error) {
	c, err := ctl.Connect(ctx)
	if err != nil {
		return v, err
	}
	defer c.Close()
	v.status, err = c.Admin().Status(ctx, &ringdv1.StatusRequest{Fresh: true})
	if err != nil {
		return v, err
	}
	var asked sync.WaitGroup
	asked.Go(func() { v.health, v.healthErr = askHealth(ctx, c) })
	v.others = askOthers(ctx, c, v.status)
	asked.Wait()
	v.status.Warnings = append(v.status.Warnings, v.releaseWarnings()...)
	return v, nil
}

const statusHint = `"ringctl status" says more`

// checkReady returns an error while the cluster is still starting, or a member lacks data. It ignores
// alarms and warnings, other gateways, and members that only ringctl can't reach (as behind a proxy).
func (r statusResponses) checkReady() error {
	if err := checkStarted(r.status); err != nil {
		return err
	}
	isGateway := make(map[string]bool)
	for i, m := range r.status.GetMembers() {
		isGateway[m.GetName()] = cli.IsGateway(m)
		if r.others[i] == nil || cli.IsGateway(m) {
			continue
		}
		if err := checkStarted(r.others[i]); err != nil {
			return err
		}
	}
	if r.healthErr != nil {
		return r.healthErr
	}
	for _, u := range r.health.GetUnanswered() {
		if !isGateway[u.GetMember()] {
			return exit.New(exit.Unavailable, statusHint, "member %s has not reported: %s",
				printing.Name(u.GetMember()), printing.OneLine(u.GetReason()))
		}
	}
	if text := r.health.GetIncomplete(); text != "" {
		return exit.New(exit.Unavailable, `"ringctl transfers" shows the progress`, "%s", printing.OneLine(text))
	}
	return nil
}

// checkStarted checks one member's status. It returns an error unless the partitions have owners,
// there is a leader, all storage members are alive, and raft has committed the record of this member's
// latest start.
func checkStarted(s *ringdv1.StatusResponse) error {
	switch {
	case !s.GetHasOwners():
		return exit.New(exit.Unavailable, statusHint, "the partitions have no owners")
	case s.GetLeader() == "":
		return exit.New(exit.Unavailable, statusHint, "no leader is known")
	case s.GetStale():
		return exit.New(exit.Unavailable, statusHint, "the leader does not answer")
	case !s.GetStartCommitted():
		return exit.New(exit.Unavailable, statusHint,
			"the start of member %s is not yet committed to the cluster state", printing.Name(s.GetSelf().GetName()))
	}
	for _, m := range s.GetMembers() {
		if m.GetState() == "gone" {
			return exit.New(exit.Unavailable, `"ringctl transfers" shows the progress`,
				"the partitions of the removed member %s are still being rebuilt", printing.Name(m.GetName()))
		}
		if m.GetLiveness() != ringdv1.Member_ALIVE && !cli.IsGateway(m) {
			return exit.New(exit.Unavailable, statusHint, "member %s is not alive", printing.Name(m.GetName()))
		}
	}
	return nil
}
