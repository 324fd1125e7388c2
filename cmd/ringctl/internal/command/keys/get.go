package keys

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
)

func getCommand(ctl *cli.Session) *cobra.Command {
	var (
		key            cli.KeyFlags
		read           cli.ReadFlags
		repairBlocking bool
		head           bool
		contextOnly    bool
		sibling        int
	)
	cmd := &cobra.Command{
		Use: "get BUCKET KEY", SuggestFor: []string{"read", "cat"},
		Short: "Read a key",
		Long: `get writes the key's value to stdout, byte for byte as it was stored.

A key has siblings if clients wrote different values without knowing of each other.
get doesn't pick one for you: it lists them on stderr and exits with code 7. Choose
with --sibling, or take all with "-o json"; then write the merged value, with their
context:

  ringctl put BUCKET KEY VALUE --context "$(ringctl get BUCKET KEY --context-only)"

With "-o json" it prints an object: bucket_type, bucket, key, found, context (in
base64), and siblings, each with its number, size, time of writing (by the clock of
the member that took it), value or value_b64 as "ringctl help format" says,
content_type, metadata, and expiry if it has one, or "deleted": true. bucket and key
that are not UTF-8 are bucket_b64 and key_b64. For a key without a value, the object
has an "error", and the exit code is 3. It still has a context, for use with "put
--if-match". The context is empty if nothing is known of the key.

The value of a strict key also has a version, which grows with every write of the
key. --head and "-o json" show it.`,
		Example: `  ringctl get carts alice
  ringctl get carts alice --r all
  ringctl get carts bob -o json
  ringctl get carts bob --sibling 2
  ringctl get photos cat.jpg > cat.jpg`,
		Args: cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			noteRedisRecords(ctl, key.BucketType)
			bucket, k, err := key.Read(args)
			if err != nil {
				return err
			}
			if cmd.Flags().Changed("sibling") && sibling < 1 {
				return exit.Usagef("--sibling %d: siblings are counted from 1", sibling)
			}
			options := read.Options(cmd)
			if cmd.Flags().Changed("repair-blocking") {
				options = append(options, client.RepairBlocking(repairBlocking))
			}
			if head || contextOnly {
				options = append(options, client.Head())
			}
			return ctl.WithClient(cmd, func(ctx context.Context, c *client.Client) error {
				o, err := c.BucketType(key.BucketType).Bucket(bucket).Get(ctx, k, options...)
				found := printing.Object{BucketType: key.BucketType, Bucket: bucket, Key: k, Found: o, Head: head}
				absent := errors.Is(err, client.ErrNotFound) && o.Context != nil
				if absent && len(o.Context) == 0 && !contextOnly && !ctl.JSON() {
					// With -o json, stderr must hold only the error, which scripts parse.
					ctl.ExplainBucket(ctx, c, key.BucketType, bucket)
				}
				switch {
				case contextOnly && (err == nil || absent):
					_, err := fmt.Fprintln(ctl.Out, base64.StdEncoding.EncodeToString(o.Context))
					return err
				case absent && ctl.JSON():
					found.Failure = exit.Of(err)
					return errors.Join(err, printing.Raw(ctl.Out, found.JSON()))
				case err != nil:
					return err
				}
				return printObject(ctl, found, sibling)
			})
		},
	}
	f := cmd.Flags()
	key.Define(ctl, cmd)
	read.Define(cmd)
	f.BoolVar(&repairBlocking, "repair-blocking", false,
		"blocking read repair: wait until W owners have the value that is returned")
	f.BoolVar(&head, "head", false, "leave out the values: list what is there")
	f.BoolVar(&contextOnly, "context-only", false, "print only the context, in base64")
	f.IntVar(&sibling, "sibling", 0, "of several siblings, take this one, from 1")
	cmd.MarkFlagsMutuallyExclusive("head", "context-only", "sibling")
	return cmd
}

// printObject prints a single value verbatim, or the whole object as JSON or a table. If pick is
// positive, it selects that sibling, counting from 1.
func printObject(ctl *cli.Session, o printing.Object, pick int) error {
	siblings := o.Found.Siblings
	if pick > len(siblings) {
		return exit.New(exit.NotFound, "", "there is no sibling %d: the key has %d", pick, len(siblings))
	}
	if pick > 0 {
		o.Found.Siblings = siblings[pick-1 : pick]
	}
	switch {
	case ctl.JSON():
		return printing.Raw(ctl.Out, o.JSON())
	case o.Head:
		printing.Siblings(ctl.Out, siblings)
		return nil
	case len(o.Found.Siblings) > 1:
		printing.Siblings(ctl.Err, siblings)
		return exit.New(exit.Siblings,
			`choose with --sibling NUMBER, or take all with "-o json"; "put" leaves one value in their place`,
			"the key has %d siblings, listed above", len(siblings))
	case o.Found.Siblings[0].Deleted:
		return exit.New(exit.NotFound, "", "sibling %d is a deletion, without a value", max(pick, 1))
	}
	value := o.Found.Siblings[0].Value
	if _, err := ctl.Data().Write(value); err != nil {
		return err
	}
	if ctl.OutTerminal && ctl.ErrTerminal && len(value) > 0 && value[len(value)-1] != '\n' {
		fmt.Fprintln(ctl.Err) // end the line before the shell prompt, without altering stdout
	}
	return nil
}
