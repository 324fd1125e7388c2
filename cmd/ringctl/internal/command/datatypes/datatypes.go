package datatypes

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
)

// dataTypeCommand describes a subcommand for a data type, such as "counter increment".
type dataTypeCommand struct {
	use, short, long, example string
	// The minimum and maximum number of arguments after BUCKET and KEY. A negative maximum means no
	// limit.
	least, most int
	// read is true if the subcommand accepts the read quorum flags instead of the write flags.
	read bool
	do   func(ctx context.Context, b *client.Bucket, key string, args []string, o dataOptions) error
	// value implements a subcommand that prints a single value. If the function `do` is also set, value
	// runs only with --print, and `do` runs otherwise.
	value func(ctx context.Context, b *client.Bucket, key string, args []string, o dataOptions) (any, error)
}

// dataOptions holds the client options derived from the flags.
type dataOptions struct {
	update []client.UpdateOption
	fetch  []client.FetchOption
}

// dataType returns the command for a data type, with its actions as subcommands.
func dataType(ctl *cli.Session, name, short, long string, actions ...dataTypeCommand) *cobra.Command {
	group := cli.WithSubcommands(&cobra.Command{Use: name, Short: short, Long: long, Example: actions[0].example})
	for _, action := range append(actions, dataTypeCommand{
		use: "clear BUCKET KEY", short: "Remove the whole content",
		long:    "clear removes the whole content. Concurrent changes are kept.",
		example: "  ringctl " + name + " clear BUCKET KEY --bucket-type " + name + "s",
		do: func(ctx context.Context, b *client.Bucket, key string, _ []string, o dataOptions) error {
			return b.Update(ctx, key, []client.Change{client.Clear()}, o.update...)
		},
	}) {
		group.AddCommand(dataAction(ctl, action))
	}
	return group
}

func dataAction(ctl *cli.Session, action dataTypeCommand) *cobra.Command {
	var (
		key      cli.KeyFlags
		write    cli.WriteFlags
		read     cli.ReadFlags
		delivery string
		prints   = action.do == nil
	)
	cmd := &cobra.Command{
		Use: action.use, Short: action.short, Long: action.long, Example: action.example,
		Args: func(cmd *cobra.Command, args []string) error {
			if action.most < 0 {
				return cobra.MinimumNArgs(2+action.least)(cmd, args)
			}
			return cobra.RangeArgs(2+action.least, 2+action.most)(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			bucket, k, err := key.Read(args)
			if err != nil {
				return err
			}
			var o dataOptions
			if action.read {
				o.fetch = read.FetchOptions(cmd)
			} else {
				o.update, err = updateOptions(write.Options(cmd), delivery)
				if err != nil {
					return err
				}
			}
			return ctl.WithClient(cmd, func(ctx context.Context, c *client.Client) error {
				b := c.BucketType(key.BucketType).Bucket(bucket)
				if !prints {
					return action.do(ctx, b, k, args[2:], o)
				}
				value, err := action.value(ctx, b, k, args[2:], o)
				if err != nil {
					return err
				}
				return printValue(ctl, value)
			})
		},
	}
	key.Define(ctl, cmd)
	if action.read {
		cli.DefineCount(cmd, &read.R, "r",
			"read quorum: a number, one, quorum or all (default: as the bucket type says)")
		read.Sloppy.Define(cmd)
		return cmd
	}
	write.Define(cmd)
	cli.DefineDelivery(cmd, &delivery, "at-least-once")
	if action.value != nil {
		cmd.Flags().BoolVar(&prints, "print", false, "print the value afterwards, which needs a grant to read")
	}
	return cmd
}

func updateOptions(common []cli.WriteOption, delivery string) ([]client.UpdateOption, error) {
	d, err := cli.ParseDelivery(delivery)
	if err != nil {
		return nil, err
	}
	all := []client.UpdateOption{client.Deliver(d)}
	for _, o := range common {
		all = append(all, o)
	}
	return all, nil
}

// printValue prints a single value, as one word or as {"value": ...}.
func printValue(ctl *cli.Session, value any) error {
	if ctl.JSON() {
		return printing.Raw(ctl.Out, append(append([]byte(`{"value":`), printing.Encoded(value)...), '}'))
	}
	_, err := fmt.Fprintln(ctl.Data(), value)
	return err
}

const typesLong = `The objects of a bucket type are of one data type, which is chosen when it is made:

  ringctl bucket-type create NAME --data %s

Changes that were made without knowing of each other merge by themselves.`

// parseIncrement parses the number that is to be added to a counter.
func parseIncrement(arg string) (int64, error) {
	n, err := strconv.ParseInt(arg, 10, 64)
	switch {
	case errors.Is(err, strconv.ErrRange):
		return 0, fmt.Errorf("%q: an increment has to fit in 64 bits", arg)
	case err != nil:
		return 0, fmt.Errorf("%q: use a whole number", arg)
	}
	return n, nil
}

// incrementIn returns the optional argument N of "counter increment".
func incrementIn(args []string) (int64, error) {
	if len(args) == 0 {
		return 1, nil
	}
	n, err := parseIncrement(args[0])
	if err != nil {
		return 0, exit.Usagef("N %v", err)
	}
	return n, nil
}

func counterCommand(ctl *cli.Session) *cobra.Command {
	return dataType(ctl, "counter", "Increment and read counters",
		"counter changes and reads counters.\n\n"+fmt.Sprintf(typesLong, "counter"),
		dataTypeCommand{
			use: "increment BUCKET KEY [N]", short: "Add to a counter", most: 1,
			long: `increment adds N, or 1; a number below 0 goes after "--". If the answer is lost
(exit code 4), the increment may have counted or not. With --delivery exactly-once,
ringctl tries again until it knows. Running the command again always makes a new
increment.

With --print it reads the counter afterwards, and prints the count. Callers at the same
time may get the same count, so it is not a unique number.`,
			example: "  ringctl counter increment stats visits --bucket-type counters\n  ringctl counter increment stats visits --bucket-type counters -- -3\n" +
				"  ringctl counter increment stats visits --bucket-type counters --print",
			do: func(ctx context.Context, b *client.Bucket, key string, args []string, o dataOptions) error {
				n, err := incrementIn(args)
				if err != nil {
					return err
				}
				return b.Counter(key).Increment(ctx, n, o.update...)
			},
			value: func(ctx context.Context, b *client.Bucket, key string, args []string, o dataOptions) (any, error) {
				n, err := incrementIn(args)
				if err != nil {
					return nil, err
				}
				return b.Counter(key).IncrementAndGet(ctx, n, o.update...)
			},
		},
		dataTypeCommand{
			use: "value BUCKET KEY", short: "Read a counter", read: true,
			long:    "value prints the count; 0 for a counter that was never changed.",
			example: "  ringctl counter value stats visits --bucket-type counters",
			value: func(ctx context.Context, b *client.Bucket, key string, _ []string, o dataOptions) (any, error) {
				return b.Counter(key).BigValue(ctx, o.fetch...)
			},
		})
}

func setCommand(ctl *cli.Session) *cobra.Command {
	example := "  ringctl set add carts alice milk eggs --bucket-type sets\n  ringctl set members carts alice --bucket-type sets"
	return dataType(ctl, "set", "Add, remove and list elements of sets",
		"set changes and reads sets.\n\n"+fmt.Sprintf(typesLong, "set")+`

What is added on one side of a network partition and removed on the other is there
afterwards; what is removed on one side and not touched on the other is gone.`,
		dataTypeCommand{
			use: "add BUCKET KEY ELEMENT...", short: "Add elements", least: 1, most: -1,
			long: "add adds elements, all or none.", example: example,
			do: func(ctx context.Context, b *client.Bucket, key string, args []string, o dataOptions) error {
				return b.Set(key).Add(ctx, args, o.update...)
			},
		},
		dataTypeCommand{
			use: "remove BUCKET KEY ELEMENT...", short: "Remove elements", least: 1, most: -1,
			long:    "remove removes elements, all or none. To remove what is not there is no error.",
			example: "  ringctl set remove carts alice eggs --bucket-type sets",
			do: func(ctx context.Context, b *client.Bucket, key string, args []string, o dataOptions) error {
				return b.Set(key).Remove(ctx, args, o.update...)
			},
		},
		dataTypeCommand{
			use: "contains BUCKET KEY ELEMENT", short: "Say whether an element is there", least: 1, most: 1, read: true,
			long:    "contains prints true or false, without reading the other elements.",
			example: "  ringctl set contains carts alice milk --bucket-type sets",
			value: func(ctx context.Context, b *client.Bucket, key string, args []string, o dataOptions) (any, error) {
				return b.Set(key).Contains(ctx, args[0], o.fetch...)
			},
		},
		dataTypeCommand{
			use:     "size BUCKET KEY",
			short:   "Count the elements",
			read:    true,
			long:    "size prints how many elements there are.",
			example: "  ringctl set size carts alice --bucket-type sets",
			value: func(ctx context.Context, b *client.Bucket, key string, _ []string, o dataOptions) (any, error) {
				return b.Set(key).Size(ctx, o.fetch...)
			},
		},
		dataTypeCommand{
			use: "members BUCKET KEY", short: "List the elements", read: true,
			long: `members prints the elements, a line each, in byte order; with "-o json", each as a
JSON string. On a terminal, one that can't be read as a line is quoted as in Go.`,
			example: "  ringctl set members carts alice --bucket-type sets | head",
			do: func(ctx context.Context, b *client.Bucket, key string, _ []string, o dataOptions) error {
				for element, err := range b.Set(key).All(ctx, o.fetch...) {
					if err != nil {
						ctl.SetAnswered(false) // the output is incomplete, so append the error to it
						return err
					}
					switch {
					case ctl.JSON():
						element = string(printing.Encoded(element))
					case ctl.OutTerminal:
						element = printing.Name(element)
					}
					if _, err := fmt.Fprintln(ctl.Data(), element); err != nil {
						return err
					}
				}
				return nil
			},
		})
}

func registerCommand(ctl *cli.Session) *cobra.Command {
	return dataType(ctl, "register", "Assign and read registers",
		"register changes and reads registers.\n\n"+fmt.Sprintf(typesLong, "register")+`
The last assignment counts, by the members' clocks.`,
		dataTypeCommand{
			use:     "assign BUCKET KEY VALUE",
			short:   "Give a register a value",
			least:   1,
			most:    1,
			long:    "assign gives the register a value.",
			example: "  ringctl register assign profiles alice.city Berlin --bucket-type registers",
			do: func(ctx context.Context, b *client.Bucket, key string, args []string, o dataOptions) error {
				return b.Register(key).Assign(ctx, []byte(args[0]), o.update...)
			},
		},
		dataTypeCommand{
			use:     "value BUCKET KEY",
			short:   "Read a register",
			read:    true,
			long:    "value prints the register's value. Without one the exit code is 3.",
			example: "  ringctl register value profiles alice.city --bucket-type registers",
			value: func(ctx context.Context, b *client.Bucket, key string, _ []string, o dataOptions) (any, error) {
				value, err := b.Register(key).Value(ctx, o.fetch...)
				return string(value), err
			},
		})
}

func flagCommand(ctl *cli.Session) *cobra.Command {
	enable := func(on bool) func(context.Context, *client.Bucket, string, []string, dataOptions) error {
		return func(ctx context.Context, b *client.Bucket, key string, _ []string, o dataOptions) error {
			return b.Flag(key).Enable(ctx, on, o.update...)
		}
	}
	return dataType(ctl, "flag", "Switch flags on and off",
		"flag changes and reads flags.\n\n"+fmt.Sprintf(typesLong, "flag")+`
Of changes that did not know of each other the one that enables wins, or, where the bucket
type was made with --disable-wins, the one that disables.`,
		dataTypeCommand{
			use: "enable BUCKET KEY", short: "Switch a flag on", long: "enable switches the flag on.",
			example: "  ringctl flag enable features search --bucket-type flags", do: enable(true),
		},
		dataTypeCommand{
			use: "disable BUCKET KEY", short: "Switch a flag off", long: "disable switches the flag off.",
			example: "  ringctl flag disable features search --bucket-type flags", do: enable(false),
		},
		dataTypeCommand{
			use: "value BUCKET KEY", short: "Read a flag", read: true, long: "value prints true or false.",
			example: "  ringctl flag value features search --bucket-type flags",
			value: func(ctx context.Context, b *client.Bucket, key string, _ []string, o dataOptions) (any, error) {
				return b.Flag(key).Enabled(ctx, o.fetch...)
			},
		})
}

func hllCommand(ctl *cli.Session) *cobra.Command {
	return dataType(ctl, "hll", "Estimate the number of distinct elements",
		"hll changes and reads HyperLogLogs, which count how many different elements they were\nshown, without keeping them.\n\n"+
			fmt.Sprintf(typesLong, "hll"),
		dataTypeCommand{
			use:     "observe BUCKET KEY ELEMENT...",
			short:   "Add elements to the estimate",
			least:   1,
			most:    -1,
			long:    "observe adds elements to the estimate.",
			example: "  ringctl hll observe visitors today alice bob --bucket-type hlls",
			do: func(ctx context.Context, b *client.Bucket, key string, args []string, o dataOptions) error {
				return b.HyperLogLog(key).Observe(ctx, args, o.update...)
			},
		},
		dataTypeCommand{
			use:     "value BUCKET KEY",
			short:   "Read the estimate",
			read:    true,
			long:    "value prints the estimated number of distinct elements.",
			example: "  ringctl hll value visitors today --bucket-type hlls",
			value: func(ctx context.Context, b *client.Bucket, key string, _ []string, o dataOptions) (any, error) {
				return b.HyperLogLog(key).Cardinality(ctx, o.fetch...)
			},
		})
}
