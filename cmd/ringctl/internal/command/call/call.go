package call

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
)

// callFlags are the flags of "ringctl call".
type callFlags struct {
	key       cli.KeyFlags
	all       bool
	delivery  string
	requestID string
}

func callCommand(ctl *cli.Session) *cobra.Command {
	var f callFlags
	cmd := &cobra.Command{
		Use: "call SERVICE (KEY | --all) METHOD [JSON | -]", SuggestFor: []string{"service", "invoke"},
		Short: "Call a method of a service",
		Long: `call calls a method of the entity KEY of a service, and prints the result. The
method's argument is JSON, or for "-" what stdin has. "ringctl members" lists the
services that the members run. With accounts, a caller needs a grant to write the
bucket SERVICE of the bucket type "calls", which need not exist.

A call takes effect once. If the method returns an error, the exit code is 1. If the
answer is lost (exit code 4), the call may have had its effect or not. The message then
has a request id. Repeat the command with that --request-id: the call has its effect
only once, if the entity still remembers it (by default for five minutes). A service
whose states merge can't recognise a retry, so its calls are sent only once.

--all calls a method that answers for a whole partition, once in each partition. It
prints a line for each: the number, a tab, and the result or "missing:" and the reason.
If any partition is missing, the exit code is not 0.

With "-o json" it prints an object: result, request_id. With --all each line is an
object: partition, and result or error. An error of the method has its code, if any, in
the field service_code.`,
		Example: `  ringctl call carts alice show
  ringctl call carts alice add '{"item":"milk"}'
  ringctl call orders 4711 place - < order.json
  ringctl call carts --all count`,
		Args: func(cmd *cobra.Command, args []string) error {
			if f.all {
				return cobra.RangeArgs(2, 3)(cmd, args)
			}
			return cobra.RangeArgs(3, 4)(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if f.all {
				return callAll(ctl, cmd, args[0], args[1], args[2:])
			}
			return callEntity(ctl, cmd, f, args)
		},
	}
	flags := cmd.Flags()
	flags.BoolVar(&f.all, "all", false, "call the method in every partition")
	flags.BoolVar(&f.key.Base64, "base64", false, "KEY is given in base64 (for bytes that a command line can't hold)")
	flags.StringVar(&f.requestID, "request-id", "",
		"repeat the call that had this id: 32 hex digits, or a UUID of version 7 (default: a new id)")
	cli.DefineDelivery(cmd, &f.delivery, "exactly-once")
	for _, name := range []string{"base64", "delivery", "request-id"} {
		cmd.MarkFlagsMutuallyExclusive("all", name)
	}
	return cmd
}

// argument returns the method's JSON argument, from rest[0] or, if that is "-", from stdin. It
// returns nil if none was given.
func argument(ctl *cli.Session, rest []string) ([]byte, error) {
	if len(rest) == 0 {
		return nil, nil
	}
	body, err := ctl.ReadValue(rest, "", false)
	if err == nil && !json.Valid(body) {
		return nil, exit.New(exit.Usage, `a string needs its double quotes, as in '"milk"'`,
			"the argument %s is not JSON", printing.Short(string(body)))
	}
	return body, err
}

// id returns the request id of the call.
func (f callFlags) id(cmd *cobra.Command) (id client.RequestID, _ error) {
	if !cmd.Flags().Changed("request-id") {
		return client.NewRequestID(), nil
	}
	given, err := hex.DecodeString(strings.ReplaceAll(f.requestID, "-", ""))
	copy(id[:], given)
	if err != nil || len(given) != len(id) || id == (client.RequestID{}) {
		return id, exit.Usagef("--request-id %s: give the 32 hex digits that an earlier call printed",
			printing.Short(f.requestID))
	}
	return id, nil
}

// callEntity calls a method on one entity (the instance of a service for one key), and prints the
// result.
func callEntity(ctl *cli.Session, cmd *cobra.Command, f callFlags, args []string) error {
	key, err := f.key.Name("KEY", args[1])
	if err != nil {
		return err
	}
	delivery, err := cli.ParseDelivery(f.delivery)
	if err != nil {
		return err
	}
	id, err := f.id(cmd)
	if err != nil {
		return err
	}
	if cmd.Flags().Changed("request-id") && delivery != client.ExactlyOnce {
		return exit.New(exit.Usage,
			"only exactly-once calls are deduplicated, so any other call would have its effect again",
			"--request-id needs --delivery exactly-once")
	}
	options := []client.WriteOption{client.WithNewRequestID(id)}
	if cmd.Flags().Changed("request-id") {
		options[0] = client.WithRequestID(id)
	}
	if cmd.Flags().Changed("delivery") {
		options = append(options, client.Deliver(delivery))
	}
	body, err := argument(ctl, args[3:])
	if err != nil {
		return err
	}
	return ctl.WithClient(cmd, func(ctx context.Context, c *client.Client) error {
		result, err := c.Service(args[0]).Call(ctx, key, args[2], body, options...)
		if err != nil {
			e := callFailure(err)
			failure, _ := errors.AsType[*client.Error](err)
			if e.MaybeApplied && delivery == client.ExactlyOnce && failure.RequestID == id {
				e.Hint = fmt.Sprintf("repeat the command with --request-id %s", id)
			}
			return e
		}
		if ctl.JSON() {
			return printing.JSON(ctl.Out, map[string]any{"result": json.RawMessage(result), "request_id": id.String()})
		}
		_, err = fmt.Fprintf(ctl.Data(), "%s\n", result)
		return err
	})
}

// callFailure converts the error of a service call to an exit.Error. It replaces the default hints,
// whose advice to read the key does not apply to services.
func callFailure(err error) *exit.Error {
	if returned, ok := errors.AsType[*client.CallError](err); ok {
		e := exit.New(exit.Failed, "", "the method returned an error: %s", printing.OneLine(returned.Message))
		e.ServiceCode = returned.Code
		if e.ServiceCode != "" {
			e.Message += " (code " + printing.Name(e.ServiceCode) + ")"
		}
		return e
	}
	e := exit.Of(err)
	switch {
	case e.Code == exit.Unknown && e.Needed > 0: // don't suggest --timeout: the message says if it would help
		e.Hint = `"ringctl status" shows who is up`
	case e.Code == exit.Unknown:
		e.Hint = "--timeout allows more time"
	case e.Code == exit.Precondition:
		e.Hint = ""
	}
	return e
}

// partitionAnswer is a line of "ringctl call --all -o json".
type partitionAnswer struct {
	Partition int             `json:"partition"`
	Result    json.RawMessage `json:"result,omitempty"`
	Error     any             `json:"error,omitempty"`
}

// callAll calls a method in every partition, and prints the answers in the order of the partitions.
func callAll(ctl *cli.Session, cmd *cobra.Command, service, method string, rest []string) error {
	body, err := argument(ctl, rest)
	if err != nil {
		return err
	}
	return ctl.WithClient(cmd, func(ctx context.Context, c *client.Client) error {
		results := make(map[int][]byte)
		err := c.Service(service).CallAll(ctx, method, body, func(partition int, result []byte) error {
			results[partition] = result
			return nil
		})
		var missing map[int]error
		if partial, ok := errors.AsType[*client.PartialError](err); ok {
			missing = partial.Missing
		} else if err != nil {
			return err
		}
		if len(results) == 0 && len(missing) > 0 {
			// All partitions failed, probably for one reason, such as a misspelled method.
			e := callFailure(missing[0])
			e.Message = "the call failed in all partitions; partition 0: " + e.Message
			return e
		}
		for p := range len(results) + len(missing) {
			if err := printPartition(ctl, p, results[p], missing[p]); err != nil {
				return err
			}
		}
		if len(missing) > 0 {
			return exit.New(exit.Failed, "", "incomplete call: the results of %d of %d partitions are missing: %v",
				len(missing), len(results)+len(missing), slices.Sorted(maps.Keys(missing)))
		}
		return nil
	})
}

// printPartition prints the result of a partition, or its failure if that is not nil.
func printPartition(ctl *cli.Session, p int, result []byte, failure error) (err error) {
	switch {
	case ctl.JSON() && failure != nil:
		err = printing.JSONLine(ctl.Out, partitionAnswer{Partition: p, Error: callFailure(failure).Document().Error})
	case ctl.JSON():
		err = printing.JSONLine(ctl.Out, partitionAnswer{Partition: p, Result: result})
	case failure != nil:
		_, err = fmt.Fprintf(ctl.Out, "%d\tmissing: %s\n", p, printing.OneLine(callFailure(failure).Message))
	default:
		_, err = fmt.Fprintf(ctl.Data(), "%d\t%s\n", p, result)
	}
	return err
}
