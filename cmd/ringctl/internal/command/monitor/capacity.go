package monitor

import (
	"context"
	"fmt"
	"io"
	"math"
	"slices"

	"github.com/spf13/cobra"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/capacity"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/cmd/ringctl/internal/progress"
	"github.com/ringd/ringd/internal/base/bytesize"
)

// historySeconds is the length of the history that a member keeps.
const historySeconds = 7 * 24 * 60 * 60

func capacityCommand(ctl *cli.Session) *cobra.Command {
	var (
		load capacity.Load
		data string
	)
	cmd := &cobra.Command{
		Use:   "capacity",
		Short: "Show how long resources will last, and how many members a load needs",
		Long: `capacity continues the trends of up to 7 days. It leaves out the times when slots moved,
and needs at least a minute. A member forgets its history when it stops.

disk        the growth of the data, against the free space above the reserve
memory      the growth of the cache of records; the rest is bounded by --memory
processor   the trend of the cores used, against 70% of the cores; from two days on,
            the trend of the daily peaks

It then says how many members like the smallest one a load needs, so that they use 70%
of their processors and disks while one of them is lost. The CPU time of a request
is measured near the peak, so it holds for that mix of requests and sizes of values. It
assumes that each member has its cores and its disk to itself, and counts at most 16
cores of each, because a member gains little from more.

The exit code is 1 if --requests or --data asks what the measurements can't answer.`,
		Example: `  ringctl capacity
  ringctl capacity --requests 50000 --data 2TB
  ringctl capacity -o json`,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, _ []string) error {
			n := load.RequestsPerSecond
			if cmd.Flags().Changed("requests") && (n <= 0 || math.IsNaN(n) || math.IsInf(n, 0)) {
				return exit.Usagef("--requests %v: give a number of requests per second above 0", n)
			}
			if cmd.Flags().Changed("data") {
				n, err := bytesize.Parse(data)
				if err != nil || n <= 0 {
					return exit.Usagef("--data %q: give a number above 0 with a unit, such as 500GB or 2TiB", data)
				}
				load.DataBytes = float64(n)
			}
			return ctl.WithClient(cmd, func(ctx context.Context, c *client.Client) error {
				return showCapacity(ctx, ctl, c, load)
			})
		},
	}
	cmd.Flags().Float64Var(&load.RequestsPerSecond, "requests", 0,
		"requests per second to plan for (default: the measured peak)")
	cmd.Flags().StringVar(&data, "data", "",
		"size of one copy of the data on disk to plan for, such as 500GB (default: the present size)")
	return cmd
}

func showCapacity(ctx context.Context, ctl *cli.Session, c *client.Client, load capacity.Load) error {
	overview, err := c.Monitor().Overview(ctx, &ringdv1.OverviewRequest{HistorySeconds: historySeconds})
	if err != nil {
		return err
	}
	s, err := c.Admin().Status(ctx, &ringdv1.StatusRequest{})
	if err != nil {
		return err
	}
	members := capacity.Forecasts(overview.GetMembers())
	size := capacity.SizeFor(load, overview, int(s.GetReplicas()))
	unanswered := overview.GetHealth().GetUnanswered()
	if ctl.JSON() {
		missing := []map[string]string{}
		for _, u := range unanswered {
			missing = append(missing, map[string]string{"member": u.GetMember(), "reason": u.GetReason()})
		}
		err := printing.JSON(ctl.Out, map[string]any{"members": members, "size": size, "unanswered": missing})
		if err != nil {
			return err
		}
	} else {
		printForecasts(ctl.Out, members)
		printSize(ctl.Out, size)
	}
	requestsUnknown := load.RequestsPerSecond > 0 && size.Members == 0
	dataUnknown := load.DataBytes > 0 && size.ForDisk == 0
	unanswerable := requestsUnknown || dataUnknown
	if unanswerable && len(unanswered) == 0 {
		return exit.New(exit.Failed, "", "the number of members is unknown: %s", unknownSizeText(size.Unknown))
	}
	return incompleteError(unanswered)
}

func printForecasts(w io.Writer, members []capacity.MemberForecast) {
	bytes := func(n float64) string { return progress.Bytes(int64(n)) }
	cores := func(n float64) string { return fmt.Sprintf("%.2f cores", n) }
	var rows [][]string
	for _, m := range members {
		add := func(resource string, f *capacity.Forecast, amount func(float64) string) {
			if f == nil {
				return
			}
			if f.DailyPeaks {
				resource += ", daily peak"
			}
			lasts := "no steady growth"
			switch f.Outlook {
			case capacity.Unmeasured:
				lasts = "unknown: needs a minute"
			case capacity.Reached:
				lasts = "at its limit"
			case capacity.Growing:
				lasts = fmt.Sprintf("%s (+%s a day)", printing.Span(f.SecondsLeft), amount(f.GrowthPerDay))
			case capacity.Steady:
			}
			rows = append(rows, []string{
				printing.Name(m.Name), resource, amount(f.Used), amount(f.Limit), lasts,
				printing.Span(f.MeasuredSeconds),
			})
		}
		add("disk", m.Disk, bytes)
		add("memory (cache)", m.Cache, bytes)
		add("processor", m.Processor, cores)
	}
	printing.Table(w, []string{"member", "resource", "used>", "limit>", "lasts", "measured over>"}, rows)
	if slices.ContainsFunc(members, func(m capacity.MemberForecast) bool {
		return m.Cache != nil && (m.Cache.Outlook == capacity.Growing || m.Cache.Outlook == capacity.Reached)
	}) {
		fmt.Fprintln(w,
			"Nothing fails when a cache is full: requests for the keys outside it search the store, which is slower. --memory enlarges it.")
	}
	if slices.ContainsFunc(members, func(m capacity.MemberForecast) bool {
		return m.Processor.Outlook == capacity.Growing && !m.Processor.DailyPeaks
	}) {
		fmt.Fprintln(w,
			"With less than two days measured, the processor's trend may be only a part of the daily cycle.")
	}
}

func printSize(w io.Writer, s capacity.ClusterSize) {
	fmt.Fprintln(w)
	if s.Members > 0 {
		fmt.Fprintf(w, "%.0f requests/s and %s of data need %s; decided by %s.\n",
			s.Load.RequestsPerSecond, progress.Bytes(int64(s.Load.DataBytes)),
			printing.Plural(uint32(s.Members), "member"), s.DecidedBy)
	} else {
		fmt.Fprintf(w, "How many members are needed is unknown: %s.\n", unknownSizeText(s.Unknown))
	}
	if c := s.Cost; s.ForProcessor > 0 {
		idle := fmt.Sprintf("beyond the %.3f cores that an idle member uses", c.IdleCores)
		if c.IdleCores == 0 {
			idle = "including background work (no idle time was seen)"
		}
		printLabeled(w, "processor",
			fmt.Sprintf("alone needs %d members of %.0f cores: a request takes %.0f µs %s, measured over %s at %.0f requests/s",
				s.ForProcessor, s.Cores, c.CoreSeconds*1e6, idle, printing.Span(c.Seconds), c.RequestsPerSecond))
		if s.Load.RequestsPerSecond > 3*c.RequestsPerSecond {
			printLabeled(w, "",
				`that is far below the rate asked for, and requests cost less in larger batches: measure nearer to it with "ringctl bench --rate"`)
		}
	}
	if s.ForDisk > 0 {
		printLabeled(w, "disk", fmt.Sprintf("alone needs %d members with room for %s each, for %d replicas of %s",
			s.ForDisk, progress.Bytes(int64(s.DiskBytes)), s.Replicas, progress.Bytes(int64(s.Load.DataBytes))))
		fmt.Fprintf(w, "This assumes members like the smallest one. Even if one is lost, the others are at most %.0f%% used.\n",
			100*capacity.Utilization)
	}
}

func unknownSizeText(why capacity.UnknownReason) string {
	switch why {
	case capacity.TooShort:
		return "all members must have run together for a minute, without moves"
	case capacity.TooFewRequests:
		return fmt.Sprintf(`there were too few requests to measure their cost (under %d a second); make some with "ringctl bench"`, capacity.RequestsMin)
	case capacity.NoRoom:
		return "the smallest member has too little disk or processor time to spare"
	case capacity.Incomplete:
	}
	return "the load of some members is not known"
}
