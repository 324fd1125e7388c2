package repair

import (
	"context"
	"fmt"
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
)

func verifyCommand(ctl *cli.Session) *cobra.Command {
	var (
		scope       scopeFlags
		list, quiet bool
	)
	cmd := &cobra.Command{
		Use:   "verify",
		Short: "Count the keys whose replicas differ",
		Long: `verify has one member compare what all owners of all partitions have, key by key and
from the data, and prints how many keys differ. It changes nothing. A key that
differs is looked at again before it is counted, for it may just have been written.
A key also differs if a copy is corrupt, or lacks a large value. The members read no
faster than the setting transfer_rate.

The exit code is 0 only if no key differs and every owner could be asked. If keys
differ, "ringctl repair" synchronizes their replicas now; members do it by
themselves, too (see "ringctl settings", anti_entropy_every).

--list prints which keys differ, and for each owner how many values and deletions it
has and of which writes: ACTOR:COUNTER, the last write of each actor. Of each
partition it prints the first 1000.`,
		Example: `  ringctl verify
  ringctl verify --list
  ringctl verify --bucket-type carts --partition 17 -o json`,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, _ []string) error {
			request := &ringdv1.VerifyRequest{List: list}
			request.BucketType, request.Partition = scope.read(cmd)
			return ctl.WithClient(cmd, func(ctx context.Context, c *client.Client) error {
				return runVerify(ctx, ctl, c, request, quiet)
			})
		},
	}
	scope.define(ctl, cmd)
	cmd.Flags().BoolVar(&list, "list", false, "print which keys differ, and how")
	quietFlag(cmd, &quiet)
	return cmd
}

// verifyResults holds the results of "ringctl verify" so far.
type verifyResults struct {
	last        atomic.Pointer[ringdv1.VerifyProgress]
	names       map[string]string // member names by id
	listed      []differenceJSON  // kept only for JSON output
	unreachable []string
	left        int // number of unreachable partitions omitted from the list above
}

// Limits on the results that are buffered until the command ends.
const (
	listedMax      = 10_000
	unreachableMax = 1000
)

func (v *verifyResults) text() string {
	p := v.last.Load()
	return fmt.Sprintf("compared %d keys of %d of %d partitions, %d differ",
		p.GetKeysCompared(), p.GetPartitionsDone(), p.GetPartitionsTotal(), p.GetKeysDiffer())
}

func (v *verifyResults) position() (now, total int64) {
	p := v.last.Load()
	return int64(p.GetPartitionsDone()), int64(p.GetPartitionsTotal())
}

func runVerify(
	ctx context.Context, ctl *cli.Session, c *client.Client, request *ringdv1.VerifyRequest, quiet bool,
) error {
	v := &verifyResults{names: make(map[string]string)}
	if err := v.name(ctx, c); err != nil {
		return err
	}
	var shown *progress.Display
	if !quiet {
		shown = progress.Show(ctl.Err, ctl.ErrTerminal, v.text, v.position)
	}
	began := time.Now()
	stream, err := c.Admin().Verify(ctx, request)
	err = receive(stream, err, func(p *ringdv1.VerifyProgress) {
		v.last.Store(p)
		takeVerified(ctl, v, p)
	})
	shown.Close()
	if err != nil {
		return exit.Interrupted(ctx, err, "")
	}
	if !v.last.Load().GetDone() {
		return exit.New(exit.Failed, "run it again",
			"verifying replicas: the response ended before all partitions were compared")
	}
	return reportVerified(ctl, v, time.Since(began))
}

func (v *verifyResults) name(ctx context.Context, c *client.Client) error {
	r, err := c.Admin().Members(ctx, &ringdv1.MembersRequest{})
	for _, m := range r.GetMembers() {
		v.names[m.GetId()] = m.GetName()
	}
	return err
}

// takeVerified prints the differing keys reported in p. For JSON output, it collects them in v
// instead.
func takeVerified(ctl *cli.Session, v *verifyResults, p *ringdv1.VerifyProgress) {
	for _, d := range p.GetDifferences() {
		if !ctl.JSON() {
			fmt.Fprint(ctl.Out, v.difference(d))
		} else if len(v.listed) < listedMax {
			v.listed = append(v.listed, v.differenceJSON(d))
		}
	}
	for _, u := range p.GetUnreachable() {
		if len(v.unreachable) < unreachableMax {
			v.unreachable = append(v.unreachable, u)
		} else {
			v.left++
		}
	}
}

func (v *verifyResults) difference(d *ringdv1.Difference) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s (partition %d)\n", keyText(d.GetKey()), d.GetPartition())
	for _, c := range d.GetCopies() {
		row := fmt.Sprintf("  %-12s %-24s %s", printing.Name(v.nameOf(c.GetMemberId())), copyText(c), historyText(c))
		b.WriteString(strings.TrimRight(row, " ") + "\n")
	}
	return b.String()
}

func (v *verifyResults) nameOf(id string) string {
	if name, ok := v.names[id]; ok {
		return name
	}
	return id
}

// copyText describes one owner's copy of a key.
func copyText(c *ringdv1.Difference_Copy) string {
	switch c.GetState() {
	case ringdv1.Difference_Copy_NOTHING:
		return "nothing"
	case ringdv1.Difference_Copy_CORRUPT:
		return "corrupt"
	}
	var parts []string
	if n := c.GetValues(); n > 0 {
		parts = append(parts, printing.Plural(n, "value"))
	}
	if n := c.GetTombstones(); n > 0 {
		parts = append(parts, printing.Plural(n, "deletion"))
	}
	if parts == nil {
		return "no sibling"
	}
	return strings.Join(parts, ", ")
}

func historyText(c *ringdv1.Difference_Copy) string {
	var out []string
	for _, d := range c.GetContext() {
		out = append(out, fmt.Sprintf("%x:%d", d.GetActor(), d.GetCounter()))
	}
	return strings.Join(out, " ")
}

func reportVerified(ctl *cli.Session, v *verifyResults, took time.Duration) error {
	p := v.last.Load()
	printFirstLines(ctl, "not compared: ", v.unreachable)
	unreachable := len(v.unreachable) + v.left
	if ctl.JSON() {
		out := verifySummary{
			Partitions:       p.GetPartitionsDone(),
			Keys:             p.GetKeysCompared(),
			Differ:           p.GetKeysDiffer(),
			Differences:      v.listed,
			Unreachable:      v.unreachable,
			UnreachableCount: unreachable,
			Seconds:          printing.Seconds(took),
		}
		if err := printing.JSON(ctl.Out, out); err != nil {
			return err
		}
	} else if _, err := fmt.Fprintf(ctl.Out, "%d of %d keys differ\n", p.GetKeysDiffer(), p.GetKeysCompared()); err != nil {
		return err
	}
	missing := ""
	if unreachable > 0 {
		missing = fmt.Sprintf("; %d partitions could not be compared to the end", unreachable)
	}
	switch {
	case p.GetKeysDiffer() > 0:
		return exit.New(exit.Failed, `"ringctl repair" synchronizes their replicas`,
			"the owners of %d keys don't agree on them%s", p.GetKeysDiffer(), missing)
	case unreachable > 0:
		return exit.New(exit.Failed, `"ringctl status" shows who is up`, "no key is known to differ, but %s",
			strings.TrimPrefix(missing, "; "))
	}
	return nil
}

// verifySummary is the JSON output of "ringctl verify".
type verifySummary struct {
	Partitions       uint64           `json:"partitions"`
	Keys             uint64           `json:"keys"`
	Differ           uint64           `json:"differ"`
	Differences      []differenceJSON `json:"differences,omitempty"`
	Unreachable      []string         `json:"unreachable,omitempty"`
	UnreachableCount int              `json:"unreachable_count"`
	Seconds          float64          `json:"seconds"`
}

type differenceJSON struct {
	keyJSON
	Partition uint32     `json:"partition"`
	Copies    []copyJSON `json:"copies"`
}

type copyJSON struct {
	Member     string   `json:"member"`
	State      string   `json:"state"`
	Values     uint32   `json:"values"`
	Tombstones uint32   `json:"tombstones"`
	Context    []string `json:"context"`
}

func (v *verifyResults) differenceJSON(d *ringdv1.Difference) differenceJSON {
	out := differenceJSON{keyJSON: keyToJSON(d.GetKey()), Partition: d.GetPartition()}
	for _, c := range d.GetCopies() {
		out.Copies = append(out.Copies, copyJSON{
			Member: v.nameOf(c.GetMemberId()), State: strings.ToLower(c.GetState().String()), Values: c.GetValues(),
			Tombstones: c.GetTombstones(), Context: strings.Fields(historyText(c)),
		})
	}
	return out
}
