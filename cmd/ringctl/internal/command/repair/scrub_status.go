package repair

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/spf13/cobra"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/cmd/ringctl/internal/progress"
)

func scrubStatusCommand(ctl *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "status",
		Short: "Show each member's last scrub, and the one in progress",
		Long: `status shows when each member last completed a scrub, and how far the next has come.
A finding is a corrupt table, a corrupt key, or a partition with missing records.`,
		Example: `  ringctl scrub status
  ringctl scrub status -o json`,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return ctl.WithClient(cmd, func(ctx context.Context, c *client.Client) error {
				return showScrubs(ctx, ctl, c)
			})
		},
	}
}

type scrubAnswer = cli.MemberResponse[*ringdv1.DescribeScrubResponse]

// askScrubs fetches the scrub status of all members. Failures of single members are recorded in the
// answers; an invalid or unauthorized request is returned as an error.
func askScrubs(ctx context.Context, c *client.Client) ([]scrubAnswer, error) {
	all, err := cli.AskAll(ctx, c, func(
		m *ringdv1.Member, _ ringdv1.AdminClient,
	) (*ringdv1.DescribeScrubResponse, error) {
		return ringdv1.NewScrubsClient(c.ConnOf(m.GetId())).DescribeScrub(ctx, new(ringdv1.DescribeScrubRequest))
	})
	if err == nil {
		_, err = cli.CountFailed(all)
	}
	return all, err
}

func showScrubs(ctx context.Context, ctl *cli.Session, c *client.Client) error {
	all, err := askScrubs(ctx, c)
	if err != nil {
		return exit.Interrupted(ctx, err, "")
	}
	if err := printScrubs(ctl, all); err != nil {
		return err
	}
	return checkAllAnswered(ctl, all)
}

// checkAllAnswered returns an error if any member failed to answer, after listing these members on
// stderr.
func checkAllAnswered[T any](ctl *cli.Session, all []cli.MemberResponse[T]) error {
	failed, err := cli.PrintFailed(ctl, all)
	if err != nil || failed == 0 {
		return err
	}
	return exit.New(exit.Unavailable, `"ringctl status" shows who is up`,
		"%d of %d members could not be asked", failed, len(all))
}

func printScrubs(ctl *cli.Session, all []scrubAnswer) error {
	if ctl.JSON() {
		return scrubsJSON(ctl, all)
	}
	var rows [][]string
	for _, of := range all {
		last, findings := "none yet", ""
		if of.Err != nil {
			last = "unknown"
		} else if of.Said.GetCompleted() > 0 {
			last = printing.Span(of.Said.GetAgeSeconds()) + " ago"
			findings = fmt.Sprint(of.Said.GetLastFindings())
		}
		rows = append(rows, []string{printing.Name(of.Member.GetName()), last, findings, scrubText(of)})
	}
	printing.Table(ctl.Out, []string{"member", "last scrub", "findings>", "now"}, rows)
	return nil
}

// scrubText describes the scrub that is in progress at a member.
func scrubText(of scrubAnswer) string {
	s := of.Said
	if of.Err != nil {
		return "no answer"
	}
	if !s.GetRunning() {
		return "idle"
	}
	text := fmt.Sprintf("%d%%, %s read, %s", int(100*s.GetProgress()),
		progress.Bytes(int64(s.GetBytesRead())), printing.Plural(uint32(s.GetFindings()), "finding"))
	if why := s.GetWaitsBecause(); why != "" {
		text += ", waits because " + printing.OneLine(why)
	}
	return text
}

func scrubsJSON(ctl *cli.Session, all []scrubAnswer) (err error) {
	type member struct {
		Name  string          `json:"name"`
		Error string          `json:"error,omitempty"`
		Scrub json.RawMessage `json:"scrub,omitempty"`
	}
	members := make([]member, len(all))
	for i, of := range all {
		members[i].Name = of.Member.GetName()
		if of.Err != nil {
			members[i].Error = cli.Reason(of.Err)
		} else {
			members[i].Scrub, err = printing.ProtoJSON(of.Said)
			if err != nil {
				return err
			}
		}
	}
	return printing.JSON(ctl.Out, map[string]any{"members": members})
}
