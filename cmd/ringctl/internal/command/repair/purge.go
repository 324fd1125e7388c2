package repair

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/cmd/ringctl/internal/progress"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/bulk/retry"
)

// purgeAskEvery is how often "purge --wait" polls the members.
const purgeAskEvery = 500 * time.Millisecond

func purgeCommand(ctl *cli.Session) *cobra.Command {
	var (
		wait     bool
		patience time.Duration
	)
	cmd := &cobra.Command{
		Use:   "purge",
		Short: "Erase deleted, overwritten and expired values from the members' disks",
		Long: `purge makes every member rewrite its files without the values that were deleted,
overwritten or expired before the command. Members do that by themselves once in the
setting purge_every. A purge is no faster than transfer_rate, and continues after a
restart. "ringctl status" shows up to which time the cluster is purged. With linked sites,
that time stays before the expiry of a data type's entry until the sites have caught up,
which members record every five minutes. The names of deleted keys and map fields, and
removed elements of sets, go with the first purge after their tombstones are removed.

The exit code is 1 if a member can't be purged. The others then purge what they know to be
deleted. With --wait the command shows the progress, and Ctrl-C ends only the waiting.`,
		Example: `  ringctl purge
  ringctl purge --wait`,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return ctl.WithClient(cmd, func(ctx context.Context, c *client.Client) error {
				p := &clusterPurge{ctl: ctl, client: c, patience: patience}
				return p.run(ctx, wait)
			})
		},
	}
	cmd.Flags().BoolVar(&wait, "wait", false, "show the progress until all members are purged")
	cmd.Flags().DurationVar(&patience, "patience", 2*time.Minute,
		"with --wait, give up on a member that is down or can't go on for this long")
	return cmd
}

// clusterPurge is one run of the command.
type clusterPurge struct {
	ctl      *cli.Session
	client   *client.Client
	patience time.Duration

	// pending has the members whose purges have not ended, by their ids.
	pending map[string]*memberPurge
	// failures has a sentence for each member that can't be purged.
	failures []string
	// upTo has the time up to which each finished member is purged, in Unix milliseconds.
	upTo []int64
}

type memberPurge struct {
	name     string
	number   uint64
	progress float64
	// obstacle says why the member does not go on, and wellAt is when it last had none.
	obstacle string
	wellAt   time.Time
}

func (p *clusterPurge) run(ctx context.Context, wait bool) error {
	err := p.start(ctx)
	started := len(p.pending)
	if err == nil && wait {
		err = p.await(ctx)
	}
	switch {
	case err != nil:
		return exit.Interrupted(ctx, err, "the purges that have begun continue")
	case len(p.failures) > 0:
		slices.Sort(p.failures)
		return exit.New(exit.Failed, "fix that, and purge again", "%s", strings.Join(p.failures, "; "))
	case p.ctl.JSON():
		return printing.JSON(p.ctl.Out, struct {
			Members int       `json:"members"`
			UpTo    time.Time `json:"purged_up_to,omitzero"`
		}{started, p.purgedUpTo()})
	case len(p.upTo) > 0:
		_, err = fmt.Fprintf(p.ctl.Out, "purged up to %s\n", p.purgedUpTo().Format(time.RFC3339))
	default:
		_, err = fmt.Fprintf(p.ctl.Out, "asked %s to purge\n", printing.Plural(uint32(started), "member"))
	}
	return err
}

func (p *clusterPurge) purgedUpTo() time.Time {
	if len(p.upTo) == 0 {
		return time.Time{}
	}
	return time.UnixMilli(slices.Min(p.upTo)).UTC()
}

func (p *clusterPurge) fail(name, reason string) {
	p.failures = append(p.failures, fmt.Sprintf("member %s can't be purged: %s", name, printing.OneLine(reason)))
}

// start asks each member for a purge. It first waits for hinted handoff, because a member can't fetch the
// deletions that only hints have.
func (p *clusterPurge) start(ctx context.Context) error {
	handoffs, err := cli.AskAll(ctx, p.client, func(
		_ *ringdv1.Member, admin ringdv1.AdminClient,
	) (*ringdv1.TransfersResponse, error) {
		return admin.Transfers(ctx, &ringdv1.TransfersRequest{AwaitHints: true})
	})
	if err == nil {
		_, err = cli.CountFailed(handoffs)
	}
	if err != nil {
		return err
	}
	started, err := cli.AskAll(ctx, p.client, func(
		m *ringdv1.Member, _ ringdv1.AdminClient,
	) (*ringdv1.StartPurgeResponse, error) {
		return ringdv1.NewPurgesClient(p.client.ConnOf(m.GetId())).StartPurge(ctx, new(ringdv1.StartPurgeRequest))
	})
	if err == nil {
		_, err = cli.CountFailed(started)
	}
	p.pending = make(map[string]*memberPurge)
	for _, of := range started {
		name := printing.Name(of.Member.GetName())
		if of.Err != nil {
			p.fail(name, cli.Reason(of.Err))
		} else {
			p.pending[of.Member.GetId()] = &memberPurge{name: name, number: of.Said.GetNumber(), wellAt: time.Now()}
		}
	}
	return err
}

// await shows the progress until no purge is pending.
func (p *clusterPurge) await(ctx context.Context) error {
	const stepsPerMember = 1000
	total := int64(stepsPerMember * len(p.pending))
	var done atomic.Int64
	var text atomic.Value
	text.Store("purging")
	shown := progress.Show(p.ctl.Err, p.ctl.ErrTerminal,
		func() string { return text.Load().(string) },
		func() (int64, int64) { return done.Load(), total })
	defer shown.Close()
	for len(p.pending) > 0 && clock.Sleep(ctx, purgeAskEvery) {
		if err := p.poll(ctx); err != nil {
			return err
		}
		var texts []string
		left := 0.0
		for _, m := range p.pending {
			left += 1 - m.progress
			texts = append(texts, strings.TrimSpace(fmt.Sprintf("%s: %d%% %s", m.name, int(100*m.progress), m.obstacle)))
		}
		slices.Sort(texts)
		text.Store("purging " + printing.OneLine(strings.Join(texts, "; ")))
		done.Store(total - int64(stepsPerMember*left))
	}
	return ctx.Err()
}

// poll asks the members how far they are, and removes those from p.pending that are done or given up.
func (p *clusterPurge) poll(ctx context.Context) error {
	all, err := cli.AskAll(ctx, p.client, func(
		m *ringdv1.Member, _ ringdv1.AdminClient,
	) (*ringdv1.DescribePurgeResponse, error) {
		return ringdv1.NewPurgesClient(p.client.ConnOf(m.GetId())).DescribePurge(ctx, new(ringdv1.DescribePurgeRequest))
	})
	if err != nil && !retry.Transient(err) {
		return err
	}
	for id, m := range p.pending {
		m.obstacle = "no answer"
		isListed := func(of cli.MemberResponse[*ringdv1.DescribePurgeResponse]) bool { return of.Member.GetId() == id }
		if err == nil && !slices.ContainsFunc(all, isListed) {
			p.fail(m.name, "it has left the cluster, so erase its data directory")
			delete(p.pending, id)
		}
	}
	for _, of := range all {
		id := of.Member.GetId()
		switch m := p.pending[id]; {
		case m == nil || of.Err != nil:
		case of.Said.GetCompleted() >= m.number:
			p.upTo = append(p.upTo, of.Said.GetPurgedUpToUnixMs())
			delete(p.pending, id)
		case !of.Said.GetPending():
			p.fail(m.name, "it has lost the state of its purge")
			delete(p.pending, id)
		default:
			m.progress = of.Said.GetProgress()
			m.obstacle = of.Said.GetWaitsBecause()
		}
	}
	hasFailed := len(p.failures) > 0 // patience can't save the command then
	for id, m := range p.pending {
		if m.obstacle == "" {
			m.wellAt = time.Now()
		} else if hasFailed || time.Since(m.wellAt) > p.patience {
			p.fail(m.name, m.obstacle)
			delete(p.pending, id)
		}
	}
	return nil
}
