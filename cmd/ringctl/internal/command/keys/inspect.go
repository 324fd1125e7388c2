package keys

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
)

func inspectCommand(ctl *cli.Session) *cobra.Command {
	var key cli.KeyFlags
	cmd := &cobra.Command{
		Use:   "inspect BUCKET KEY",
		Short: "Show what each owner of a key holds",
		Long: `inspect asks each owner of a key for its copy, and merges nothing: the context,
the siblings with their dots and sizes, and a digest that is equal where copies
are. An owner that does not answer has its error instead. What has expired is
shown until it is swept; then "expired" stands for the deletion that is left.

A dot, ACTOR:COUNTER, names one write. The actor, in hex, is a random number under
which an owner counts its writes to a partition, until it crashes or loses data.

For a set or a map, the table shows how many entries each owner has, their digest,
and when the first of them expires. It covers the first 10,000 entries.

For a strict key, the table shows each owner's value or deletion, its version, and
two ballots. A ballot is a number that orders the proposals for a key. The owner holds
the proposal that it "accepted", and refuses those below the ballot that it "promised".
With "-o json", the ballots are the counters in the context: the actor of the accepted
ballot begins with fffffffffffff0 in hex, and that of the promised with fffffffffffff1.`,
		Example: `  ringctl inspect carts bob
  ringctl inspect carts bob -o json`,
		Args: cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			bucket, k, err := key.Read(args)
			if err != nil {
				return err
			}
			k = storedName(key.BucketType, bucket, k)
			request := &ringdv1.InspectRequest{
				Key: &ringdv1.Key{BucketType: key.BucketType, Bucket: []byte(bucket), Key: []byte(k)},
			}
			return cli.Call(ctl, cmd, (*client.Client).Admin, ringdv1.AdminClient.Inspect, request,
				func(r *ringdv1.InspectResponse) error {
					printInspected(ctl, r)
					return nil
				})
		},
	}
	key.Define(ctl, cmd)
	return cmd
}

func printInspected(ctl *cli.Session, r *ringdv1.InspectResponse) {
	fmt.Fprintf(ctl.Out, "partition %d\n", r.GetPartition())
	if slices.ContainsFunc(r.GetCopies(), func(c *ringdv1.InspectResponse_Copy) bool { return c.GetEntries() != nil }) {
		printInspectedEntries(ctl, r.GetCopies())
		return
	}
	strict := isStrictKey(r)
	contextTitle := "context"
	dotTitle := "dot"
	if strict {
		contextTitle, dotTitle = "ballots", "version>"
	}
	var owners, siblings [][]string
	for _, c := range r.GetCopies() {
		name := printing.Name(c.GetMember().GetName())
		state := fmt.Sprintf("%d siblings", len(c.GetSiblings()))
		known := dots(c.GetContext()...)
		switch {
		case c.GetError() != "":
			state = "error: " + c.GetError()
		case len(c.GetContext()) == 0 && len(c.GetSiblings()) == 0:
			state = "nothing"
		case strict:
			state, known = describeStrict(c)
		case len(c.GetSiblings()) == 1:
			state = "1 sibling"
		}
		owners = append(owners, []string{name, state, strconv.FormatUint(c.GetSize(), 10), digestText(c), known})
		for _, s := range c.GetSiblings() {
			expiry := expiryText(s.GetExpiryUnixMs())
			what := strconv.FormatUint(s.GetValueSize(), 10)
			switch {
			case s.GetTombstone() && s.GetExpiryUnixMs() != 0:
				what, expiry = "expired", ""
			case s.GetTombstone():
				what, expiry = "deleted", ""
			}
			dot := dots(s.GetDot())
			if strict {
				dot = strconv.FormatUint(s.GetVersion(), 10)
			}
			siblings = append(siblings, []string{
				name, dot, what, s.GetContentType(), strconv.Itoa(len(s.GetMetadata())),
				printing.Time(time.UnixMilli(s.GetModifiedUnixMs())), expiry, fmt.Sprintf("%x", s.GetRequestId()),
			})
		}
	}
	printing.Table(ctl.Out, []string{"owner", "has", "bytes>", "digest", contextTitle}, owners)
	if len(siblings) > 0 {
		printing.Table(ctl.Out,
			[]string{
				"owner", dotTitle, "value bytes>", "content type", "metadata>", "modified", "expires", "request id",
			}, siblings)
	}
}

func printInspectedEntries(ctl *cli.Session, copies []*ringdv1.InspectResponse_Copy) {
	var rows [][]string
	for _, c := range copies {
		entries := c.GetEntries()
		state := fmt.Sprintf("%d entries", entries.GetCount())
		expiry := expiryText(entries.GetFirstExpiryUnixMs())
		switch {
		case c.GetError() != "":
			state, expiry = "error: "+c.GetError(), ""
		case entries.GetCount() == 0:
			state, expiry = "nothing", ""
		case entries.GetCount() == 1:
			state = "1 entry"
		case entries.GetMore():
			state = "over " + state
		}
		rows = append(rows, []string{
			printing.Name(c.GetMember().GetName()), state, strconv.FormatUint(c.GetSize(), 10), digestText(c), expiry,
		})
	}
	printing.Table(ctl.Out, []string{"owner", "has", "bytes>", "digest", "first expiry"}, rows)
}

func digestText(c *ringdv1.InspectResponse_Copy) string {
	if c.GetDigest() == 0 {
		return ""
	}
	return strconv.FormatUint(c.GetDigest(), 16)
}

func expiryText(unixMs int64) string {
	if unixMs == 0 {
		return "never"
	}
	return printing.Time(time.UnixMilli(unixMs))
}

func dots(all ...*ringdv1.InspectResponse_Dot) string {
	var out []string
	for _, d := range all {
		out = append(out, fmt.Sprintf("%x:%d", d.GetActor(), d.GetCounter()))
	}
	return strings.Join(out, " ")
}
