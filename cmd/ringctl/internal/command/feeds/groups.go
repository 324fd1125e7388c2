package feeds

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
)

func groupsCommand(ctl *cli.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use: "groups", SuggestFor: []string{"consumers", "lag"},
		Short: "List the consumer groups of change feeds, with their lag",
		Long: `groups lists the consumer groups whose buckets you may list and read.

bucket       "(all)" for a group that reads the whole bucket type; "(unknown)" if only an
             earlier release has served the group, which did not store the bucket's name
readers      a reader that died with its member counts until another one takes over
lag          how long ago the group had last handled all changes; up to a minute is normal
expires in   how long the group may go without progress until it is refused
user         with accounts, the user to whom the group belongs

A group that is refused may have missed changes. Drop what its readers have built, and
delete it with "ringctl changes BUCKET --group NAME --delete-group". Its next reader
starts it from scratch.`,
		Example: `  ringctl groups
  ringctl groups -o json`,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return withGroups(ctl, cmd, func(ctx context.Context, groups ringdv1.GroupsClient) error {
				return listGroups(ctx, ctl, groups)
			})
		},
	}
	cmd.AddCommand(assignGroupCommand(ctl), admitNewGroupsCommand(ctl), deleteUnknownGroupCommand(ctl))
	return cmd
}

// withGroups is like WithClient, for the Groups service.
func withGroups(ctl *cli.Session, cmd *cobra.Command, do func(context.Context, ringdv1.GroupsClient) error) error {
	return ctl.WithClient(cmd, func(ctx context.Context, c *client.Client) error {
		return do(ctx, ringdv1.NewGroupsClient(c.Conn()))
	})
}

func listGroups(ctx context.Context, ctl *cli.Session, groups ringdv1.GroupsClient) error {
	list, err := groups.ListGroups(ctx, new(ringdv1.ListGroupsRequest))
	if err != nil {
		return err
	}
	if ctl.JSON() {
		return printing.Proto(ctl.Out, list)
	}
	header := []string{"bucket type", "bucket", "group", "readers>", "lag>", "expires in>", "refused because"}
	showsUsers := slices.ContainsFunc(list.Groups, func(g *ringdv1.Group) bool { return g.User != "" })
	if showsUsers {
		header = append(header, "user")
	}
	var rows [][]string
	for _, g := range list.Groups {
		bucket := printing.Name(string(g.Bucket))
		lag := ""
		expiresIn := ""
		if g.BucketUnknown {
			bucket = "(unknown)"
		} else if len(g.Bucket) == 0 {
			bucket = "(all)"
		}
		if g.Refused == "" {
			lag = g.Lag.AsDuration().Round(time.Second).String()
			expiresIn = g.ExpiresIn.AsDuration().Round(time.Second).String()
		}
		row := []string{
			printing.Name(g.BucketType), bucket, printing.Name(g.Name), fmt.Sprint(g.Readers),
			cmp.Or(lag, "-"), cmp.Or(expiresIn, "-"), g.Refused,
		}
		if showsUsers {
			row = append(row, g.User)
		}
		rows = append(rows, row)
	}
	if len(rows) == 0 {
		fmt.Fprintln(ctl.Out, "there is no group whose bucket you may read")
	} else {
		printing.Table(ctl.Out, header, rows)
	}
	for _, name := range list.RefusingNew {
		fmt.Fprintf(ctl.Err,
			"bucket type %s was restored, and refuses new groups until \"ringctl groups admit-new %[1]s\"\n",
			printing.Name(name))
	}
	return nil
}

func assignGroupCommand(ctl *cli.Session) *cobra.Command {
	var key cli.KeyFlags
	request := new(ringdv1.AssignGroupRequest)
	cmd := &cobra.Command{
		Use:   "assign [BUCKET] --group NAME --to USER",
		Short: "Give a consumer group to another user",
		Long: `With accounts, a consumer group belongs to the user who has created it. Only that user
and the administrators of its bucket may read in it or delete it. assign gives the group
to another user, who continues at its positions. Name the group as its readers do, so
leave BUCKET out if it reads the whole bucket type.`,
		Example: "  ringctl groups assign shop --bucket-type orders --group indexer --to search",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			request.BucketType = key.BucketType
			if len(args) > 0 {
				bucket, _, err := key.Read(args)
				if err != nil {
					return err
				}
				request.Bucket = []byte(bucket)
			}
			return ctl.WithClient(cmd, func(ctx context.Context, c *client.Client) error {
				return assignGroup(ctx, ctl, c, request)
			})
		},
	}
	key.Define(ctl, cmd)
	cmd.Flags().Lookup("base64").Usage = "BUCKET is given in base64 (for bytes that a command line can't hold)"
	cmd.Flags().StringVar(&request.Group, "group", "", "the group's name")
	cmd.Flags().StringVar(&request.User, "to", "", "the user who gets the group")
	cli.Must(cmd.MarkFlagRequired("group"))
	cli.Must(cmd.MarkFlagRequired("to"))
	return cmd
}

func assignGroup(ctx context.Context, ctl *cli.Session, c *client.Client, r *ringdv1.AssignGroupRequest) error {
	done, err := ringdv1.NewGroupOwnersClient(c.Conn()).AssignGroup(ctx, r)
	switch {
	case err != nil:
		return err
	case !done.Found:
		return exit.New(exit.NotFound, "give the BUCKET and --bucket-type that its readers give",
			"there is no group %s", printing.Name(r.Group))
	case ctl.JSON():
		return printing.JSON(ctl.Out, map[string]any{"group": r.Group, "user": r.User})
	}
	_, err = fmt.Fprintf(ctl.Out, "group %s belongs to %s\n", printing.Name(r.Group), r.User)
	return err
}

func admitNewGroupsCommand(ctl *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "admit-new BUCKET-TYPE",
		Short: "Let new consumer groups begin after a restore",
		Long: `Some backups don't say which groups a bucket type had. After their restore into another
cluster, the type refuses every group once, because each might be an old one that has lost
its positions. admit-new ends that. Run it when all old groups have started over: one that
comes later is not told that it has missed changes.`,
		Example: "  ringctl groups admit-new orders",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return withGroups(ctl, cmd, func(ctx context.Context, groups ringdv1.GroupsClient) error {
				if _, err := groups.AdmitNewGroups(ctx, &ringdv1.AdmitNewGroupsRequest{BucketType: args[0]}); err != nil {
					return err
				}
				if ctl.JSON() {
					return printing.JSON(ctl.Out, map[string]any{"bucket_type": args[0], "refusing_new": false})
				}
				_, err := fmt.Fprintf(ctl.Out, "bucket type %s admits new groups\n", printing.Name(args[0]))
				return err
			})
		},
	}
}

func deleteUnknownGroupCommand(ctl *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "delete-unknown BUCKET-TYPE GROUP",
		Short: "Delete a consumer group whose bucket is unknown",
		Long: `delete-unknown deletes the groups of a name that "ringctl groups" lists with the bucket
"(unknown)". They must have no readers. If you know the bucket, use
"ringctl changes BUCKET --group NAME --delete-group".`,
		Example: "  ringctl groups delete-unknown orders indexer",
		Args:    cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			return withGroups(ctl, cmd, func(ctx context.Context, groups ringdv1.GroupsClient) error {
				ctx, cancel := context.WithTimeout(ctx, deleteGroupWithin)
				defer cancel()
				r, err := groups.DeleteUnknownGroup(ctx,
					&ringdv1.DeleteUnknownGroupRequest{BucketType: args[0], Group: args[1]})
				if err != nil {
					return err
				}
				if !r.Found {
					return exit.New(exit.NotFound, `"ringctl groups" lists the groups`,
						"there is no group %s with an unknown bucket, which is the only kind that delete-unknown deletes", printing.Name(args[1]))
				}
				return printDeletedGroup(ctl, args[1])
			})
		},
	}
}

// deleteGroupWithin is the timeout for deleting a group. A member needs ten seconds to detect that
// a reader has died.
const deleteGroupWithin = time.Minute

func printDeletedGroup(ctl *cli.Session, group string) error {
	if ctl.JSON() {
		return printing.JSON(ctl.Out, map[string]any{"group": group, "deleted": true})
	}
	_, err := fmt.Fprintln(ctl.Out, "deleted group", printing.Name(group))
	return err
}
