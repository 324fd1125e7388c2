package site

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/internal/base/bytesize"
	"github.com/ringd/ringd/internal/format/knownerror"
)

// directions maps the values of --direction to the protobuf enum.
var directions = map[string]ringdv1.LinkDirection{
	"both": ringdv1.LinkDirection_LINK_DIRECTION_BOTH,
	"pull": ringdv1.LinkDirection_LINK_DIRECTION_PULL,
	"push": ringdv1.LinkDirection_LINK_DIRECTION_PUSH,
}

type linkFlags struct {
	ownName, direction, rate string
	types                    []string
	login                    loginFlags
	readOnly, yes, dryRun    bool
}

func linkCommand(ctl *cli.Session) *cobra.Command {
	var flags linkFlags
	cmd := &cobra.Command{
		Use: "link SITE [HOST:PORT...]", SuggestFor: []string{"add", "create", "update"},
		Short: "Share bucket types with another site, or change a link",
		Long: `link connects this cluster with another one, and gives that one the name SITE. Run it at
only one of the two: the members of this cluster dial the given addresses, and writes
travel both ways over these connections. Name several members, or a load balancer.

A bucket type that only one site has is created at the other. Its keys are then copied
while both sites serve: "ringctl site status --wait 1h" shows the progress. A type that
uses all replicas of its site gets all replicas of the other.

The flags --site-... say how the link logs in at the other site. This cluster stores
the content of their files. The link's user needs grants on each bucket type there:
list and read to pull, write to push, and administer while a type is added.

For a SITE that is linked, link adds bucket types, and changes only what is given.
Any --site-... flag replaces the whole login.

Before a link begins to send a type, link says what it will send. It asks first, or needs
--yes, if the link may bring deleted keys back, or if a type that went one way would
delete keys at its former sender.`,
		Example: `  ringctl site link east east1:7600 east2:7600 --as west --bucket-type carts,sessions
  ringctl site link main db1:7600 --bucket-type orders --direction pull --read-only --rate 10MiB
  ringctl site link hub hub:7600 --as shop17 --bucket-type stock --site-tls-dir certs/clients/shop17
  ringctl site link hub --site-tls-ca hub.crt --site-user shop17 --site-password-file new.password`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			request, err := flags.request(cmd, args[0], args[1:])
			if err != nil {
				return err
			}
			request.Login, err = flags.login.read(cmd.Context(), ctl)
			if err != nil {
				return err
			}
			return changeWithClient(ctl, cmd, func(ctx context.Context, c *client.Client) error {
				if err := (linkPreview{ctl, c, flags.yes, flags.dryRun}).show(ctx, request); err != nil || flags.dryRun {
					return err
				}
				linked, err := linkConfirmed(ctx, ctl, ringdv1.NewSitesClient(c.Conn()), request, flags.yes)
				if e := exit.Of(err); e != nil && knownerror.SiteNeedsTLS.Matches(e.Field, e.Message) {
					return exit.New(exit.Usage,
						"give its CA with --site-tls-ca, and log in with --site-user or --site-tls-cert",
						"site %q requires TLS", request.Site)
				}
				if err != nil {
					return err
				}
				return printLinked(ctl, linked)
			})
		},
	}
	defineTypes(ctl, cmd, &flags.types, "bucket types to share")
	cmd.Flags().StringVar(&flags.ownName, "as", "",
		"the other site's name for this one (default: made from the cluster id)")
	cmd.Flags().StringVar(&flags.direction, "direction", "",
		"both; pull, from the other site only; or push, to it only (default: both)")
	cmd.Flags().StringVar(&flags.rate, "rate", "",
		"bytes a second for the first copy and later comparisons of each type, such as 10MiB; 0 is no limit")
	cmd.Flags().BoolVar(&flags.readOnly, "read-only", false,
		"refuse this site's own writes to the types that it only pulls")
	cmd.Flags().BoolVarP(&flags.yes, "yes", "y", false, "don't ask before keys are deleted or brought back")
	cmd.Flags().BoolVar(&flags.dryRun, "dry-run", false, "only say what would be sent")
	flags.login.define(cmd)
	cli.Must(cmd.RegisterFlagCompletionFunc("direction",
		cobra.FixedCompletions([]string{"both", "pull", "push"}, cobra.ShellCompDirectiveNoFileComp)))
	return cmd
}

// linkConfirmed makes the link. If the member answers that the link may bring deleted keys back,
// linkConfirmed prints that, and repeats the request once the user has agreed.
func linkConfirmed(
	ctx context.Context, ctl *cli.Session, sites ringdv1.SitesClient, request *ringdv1.LinkSiteRequest, yes bool,
) (*ringdv1.LinkSiteResponse, error) {
	linked, err := sites.LinkSite(ctx, request)
	refusal := exit.Of(err)
	if refusal == nil || !knownerror.MayRevive.Matches(refusal.Field, refusal.Message) {
		return linked, err
	}
	fmt.Fprintln(ctl.Err, printing.OneLine(refusal.Message))
	if !yes {
		if err := confirm(ctx, ctl); err != nil {
			return nil, err
		}
	}
	request.AcceptRevivedKeys = true
	return sites.LinkSite(ctx, request)
}

// request builds a LinkSiteRequest from the flags. The caller fills in the credentials.
func (f *linkFlags) request(cmd *cobra.Command, site string, addresses []string) (*ringdv1.LinkSiteRequest, error) {
	if strings.Contains(site, ":") {
		return nil, exit.Usagef("a name for the other site comes before its addresses, as in: ringctl site link east %s",
			printing.ShellWord(site))
	}
	direction, isKnown := directions[f.direction]
	if !isKnown && cmd.Flags().Changed("direction") {
		return nil, exit.Usagef("--direction is %q: use both, pull or push", f.direction)
	}
	request := &ringdv1.LinkSiteRequest{
		Site: site, OwnName: f.ownName, BucketTypes: f.types, Direction: direction, ReadOnly: f.readOnly,
		Addresses: strings.Fields(strings.ReplaceAll(strings.Join(addresses, " "), ",", " ")),
	}
	if cmd.Flags().Changed("rate") {
		rate, err := bytesize.Parse(strings.TrimSuffix(f.rate, "/s"))
		if err != nil || rate < 0 {
			return nil, exit.Usagef("--rate is %q: give bytes a second, such as 10MiB, or 0 for no limit", f.rate)
		}
		request.CopyRate = new(uint64(rate))
	}
	return request, nil
}

func printLinked(ctl *cli.Session, linked *ringdv1.LinkSiteResponse) error {
	if ctl.JSON() {
		return printing.Proto(ctl.Out, linked)
	}
	printCreated := func(name, where string, n uint32, other string, otherN uint32) {
		replicas := fmt.Sprintf(", with n=%d (%s: n=%d)", n, other, otherN)
		if n == 0 { // a site of an older release does not report n
			replicas = ""
		}
		fmt.Fprintf(ctl.Out, "created bucket type %s %s%s\n", printing.Name(name), where, replicas)
	}
	there := "at " + linked.Link.GetSite()
	for _, name := range linked.CreatedHere {
		printCreated(name, "here", linked.NHere[name], there, linked.NThere[name])
	}
	for _, name := range linked.CreatedThere {
		printCreated(name, there, linked.NThere[name], "here", linked.NHere[name])
	}
	printLinks(ctl, linked.Link)
	ctl.Note(`keys are copied in the background: "ringctl site status" shows how far`)
	return nil
}
