package cluster

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/spf13/cobra"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
)

func statusCommand(ctl *cli.Session) *cobra.Command {
	var wait time.Duration
	var all bool
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show the cluster's health, its members and their warnings",
		Long: `status first says whether all is well, and lists the alarms that are raised, each with
the commands to run next. Its exit code does not depend on them; that of "ringctl alarms"
does. If the cluster backs itself up, the age of the last good backup follows.

It then shows the cluster as the member asked sees it: the epoch of its ring, the
raft leader, the version of the protocol between members ("wire")
that all of them speak, every member with its state and its slots (how many copies
of partitions it holds) and first slots (for how many it is asked first), services,
moves in progress, staged changes, warnings that a person should see, and links to other
sites. The other members that are up are asked for their disks, memory and warnings, too.

Above 20 members, it shows a row for each zone, lists only members that need attention,
and cuts long lists short. --all and -o json show everything.

The lines "syncs", "sockets" and "transport" say in which ways the members use their
disks and the network. A member that can't use the fastest way says why.
Asynchronous syncs are as durable as blocking ones: a write waits for them too.

Slots are a share of partitions times replicas, first slots a share of
partitions. Members without slots take requests and pass them on. States are "new"
(no commit has brought it in yet), "joined", "leaving" (its slots move away) and
"gone" (others rebuild its slots).`,
		Example: `  ringctl status
  ringctl status --addr 10.0.0.2:7600
  ringctl status --wait 1m
  ringctl status -o json`,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, _ []string) error {
			s, h, err := awaitStatus(cmd.Context(), ctl, wait)
			if err != nil {
				return err
			}
			s.Warnings = append(s.Warnings, backupWarnings(h.GetBackups())...)
			countWarnings(h, s)
			if ctl.JSON() {
				return statusJSON(ctl, s, h)
			}
			brief := briefMode(!all && len(s.GetMembers()) > fullStatusMax)
			printHealth(ctl, h, brief)
			printBackups(ctl, h.GetBackups())
			printStatus(ctl, s, brief)
			printSites(ctl, h, all)
			return nil
		},
	}
	cmd.Flags().DurationVar(&wait, "wait", 0,
		"first wait up to this long until partitions have owners, there is a leader, and all storage members are alive and have all their data")
	cmd.Flags().BoolVar(&all, "all", false, "list every member, alarm and warning of a large cluster")
	return cmd
}

// askOthers fetches the status of every other live member listed in s, and merges its resource
// usage and warnings into s. It returns the responses in the order of s.Members, with nil where
// there is none.
func askOthers(ctx context.Context, c *client.Client, s *ringdv1.StatusResponse) []*ringdv1.StatusResponse {
	others := make([]*ringdv1.StatusResponse, len(s.GetMembers()))
	errs := make([]error, len(others))
	var asked sync.WaitGroup
	for i, m := range s.GetMembers() {
		switch {
		case m.GetId() == s.GetSelf().GetId():
			copySelfReport(m, s.GetSelf())
		case m.GetLiveness() == ringdv1.Member_ALIVE: // members that are not alive already have a warning
			asked.Go(func() { others[i], errs[i] = c.AdminOf(m.GetId()).Status(ctx, &ringdv1.StatusRequest{}) })
		}
	}
	asked.Wait()
	for i, m := range s.GetMembers() {
		if errs[i] != nil {
			s.Warnings = append(s.Warnings,
				fmt.Sprintf("member %s could not be asked from here: %s", m.GetName(), cli.Reason(errs[i])))
		}
		if others[i] == nil {
			continue
		}
		copySelfReport(m, others[i].GetSelf())
		for _, w := range others[i].GetWarnings() {
			if !slices.Contains(s.Warnings, w) {
				s.Warnings = append(s.Warnings, fmt.Sprintf("%s says: %s", m.GetName(), w))
			}
		}
	}
	return others
}

// copySelfReport copies to m the disk, memory and I/O figures that a member reports about itself.
func copySelfReport(m, self *ringdv1.Member) {
	m.Disk = self.GetDisk()
	m.Memory = self.GetMemory()
	m.Io = self.GetIo()
}

func printStatus(ctl *cli.Session, s *ringdv1.StatusResponse, brief briefMode) {
	leader := s.GetLeader()
	if leader == "" {
		leader = "none known: members and bucket types can't be changed; keys are served where enough owners are up"
	}
	owners := ""
	if !s.GetHasOwners() {
		owners = ", without owners: nothing can be stored yet"
	} else if short := s.GetShortPartitions(); short > 0 {
		owners = fmt.Sprintf(", which %d partitions don't have yet", short)
	}
	self := s.GetSelf()
	for _, row := range [][2]string{
		{"cluster", s.GetClusterId()},
		{
			"asked", fmt.Sprintf("%s at %s, version %s, up %v",
				printing.Name(self.GetName()), self.GetGrpcAddress(), s.GetVersion(),
				time.Duration(s.GetUptimeSeconds())*time.Second),
		},
		{"epoch", printing.Epoch(s.GetEpoch())},
		{"leader", leader},
		{"wire", fmt.Sprintf("version %d%s", s.GetWireVersion(), highestWire(s))},
		{"partitions", fmt.Sprintf("%d, %d replicas%s", s.GetPartitions(), s.GetReplicas(), owners)},
	} {
		fmt.Fprintf(ctl.Out, "%-11s %s\n", row[0], row[1])
	}
	fmt.Fprintf(ctl.Out, "%-11s %s\n", "members", summary(s.GetMembers()))
	if brief {
		printZones(ctl, s.GetMembers())
	} else {
		printMembers(ctl, s.GetMembers())
	}
	printPurged(ctl, s.GetMembers())
	printIO(ctl, s.GetMembers(), brief)
	printServices(ctl, s.GetMembers(), brief)
	if s.GetMoves().GetTotal() > 0 {
		fmt.Fprintf(ctl.Out, "%-11s %s\n", "moves", movesText(s.GetMoves()))
		printMoves(ctl, s.GetMoves())
	}
	printStaged(ctl.Out, s.GetStaged(), s.GetStagedReplicas())
	brief.printLines(ctl, "warning:", s.GetWarnings(), briefRows)
}

// printPurged prints the time up to which all storage members are purged, once one of them is.
func printPurged(ctl *cli.Session, all []*ringdv1.Member) {
	var times []int64
	lacking := 0
	for _, m := range all {
		if upTo := m.GetDisk().GetPurgedUpToUnixMs(); upTo > 0 {
			times = append(times, upTo)
		} else if !cli.StoresNothing(m) {
			lacking++
		}
	}
	if len(times) == 0 {
		return
	}
	text := "up to " + time.UnixMilli(slices.Min(times)).UTC().Format(time.RFC3339)
	if lacking > 0 {
		text = fmt.Sprintf("not known: %d of %d storage members report no purge", lacking, lacking+len(times))
	}
	fmt.Fprintf(ctl.Out, "%-11s %s\n", "purged", text)
}

// highestWire returns a note if some members support a higher wire version than the cluster uses.
func highestWire(s *ringdv1.StatusResponse) string {
	highest := uint32(0)
	for _, m := range s.GetMembers() {
		highest = max(highest, m.GetWireVersion())
	}
	if highest <= s.GetWireVersion() {
		return ""
	}
	return fmt.Sprintf(", up to %d once all members speak it", highest)
}

// summary says how many members are alive, suspect or dead.
func summary(all []*ringdv1.Member) string {
	n := make(map[ringdv1.Member_Liveness]int)
	for _, m := range all {
		n[m.GetLiveness()]++
	}
	s := fmt.Sprintf("%d: %d alive", len(all), n[ringdv1.Member_ALIVE])
	for _, l := range []ringdv1.Member_Liveness{
		ringdv1.Member_SUSPECT, ringdv1.Member_DEAD, ringdv1.Member_LIVENESS_UNSPECIFIED,
	} {
		if n[l] > 0 {
			s += fmt.Sprintf(", %d %s", n[l], liveness(l))
		}
	}
	return s
}

func liveness(l ringdv1.Member_Liveness) string {
	switch l {
	case ringdv1.Member_ALIVE:
		return "alive"
	case ringdv1.Member_SUSPECT:
		return "suspect"
	case ringdv1.Member_DEAD:
		return "dead"
	}
	return "unknown"
}
