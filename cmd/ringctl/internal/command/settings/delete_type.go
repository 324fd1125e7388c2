package settings

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
)

func bucketTypeDeleteCommand(ctl *cli.Session) *cobra.Command {
	var yes bool
	cmd := &cobra.Command{
		Use: "delete NAME", SuggestFor: []string{"drop", "remove"},
		Short: "Delete a bucket type with all its keys",
		Long: `delete deletes a bucket type. If the type has keys, it asks first, or needs --yes.
Requests for the type fail from then on, and the members remove its keys in the
background. Only a backup brings them back. Grants that name the type are removed.

The name can be used again once every member has removed its keys. Until then,
"create" is refused, and names the members that have not.`,
		Example: `  ringctl bucket-type delete ordres
  ringctl bucket-type delete cache --yes`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: oneBucketType(ctl),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := ctl.Connect(cmd.Context())
			if err != nil {
				return err
			}
			defer c.Close()
			waitsFor, err := deleteType(cmd.Context(), ctl, c, args[0], yes)
			switch {
			case err != nil:
			case ctl.JSON():
				err = printing.JSON(ctl.Out, map[string]any{
					"bucket_type": args[0],
					"waits_for":   append([]string{}, waitsFor...),
				})
			case len(waitsFor) == 0:
				_, err = fmt.Fprintf(ctl.Out, "bucket type %s is deleted, and its name is free\n", args[0])
			default:
				_, err = fmt.Fprintf(ctl.Out,
					"bucket type %s is deleted; its name is free once these members have removed its keys: %s\n",
					args[0], strings.Join(waitsFor, ", "))
			}
			return err
		},
	}
	cmd.Flags().BoolVar(&yes, "yes", false, "don't ask, even if the type has keys")
	return cmd
}

func deleteType(
	ctx context.Context, ctl *cli.Session, c *client.Client, name string, yes bool,
) (waitsFor []string, err error) {
	if yes {
		return c.BucketType(name).DeleteWithKeys(ctx)
	}
	// Don't fail yet if the lookup fails. Delete, below, either reports the cause or waits for a
	// deletion that is already in progress.
	cluster, t, describeErr := cli.Target(ctx, c, name)
	what := fmt.Sprintf("bucket type %s, which has keys, in cluster %s", name, cluster)
	if t.GetShared() && !t.GetStrict() {
		what = fmt.Sprintf("the shared bucket type %s with its keys in cluster %s, which can then never link it again",
			name, cluster)
	} else {
		waitsFor, err = c.BucketType(name).Delete(ctx)
		if e, ok := errors.AsType[*client.Error](err); !ok || e.Field != "with_keys" {
			return waitsFor, err
		}
	}
	if describeErr != nil {
		return nil, describeErr
	}
	if err := ctl.ConfirmDeletion(ctx, what, false); err != nil {
		return nil, err
	}
	return c.BucketType(name).DeleteWithKeys(ctx)
}
