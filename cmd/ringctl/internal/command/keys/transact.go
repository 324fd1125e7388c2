package keys

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
)

func transactCommand(ctl *cli.Session) *cobra.Command {
	var (
		key      cli.KeyFlags
		stored   valueFlags
		delivery string
	)
	cmd := &cobra.Command{
		Use: "transact STEP...", SuggestFor: []string{"txn", "transaction", "multi"},
		Short: "Read and change several strict keys in one atomic transaction",
		Long: `transact applies all its operations if all its conditions hold, and otherwise
none. It takes up to 100 keys of strict bucket types, and writes each at most once.
Each step is a word and its arguments:

  if-version BUCKET KEY VERSION   the key has this version; 0 is no value
  if-value BUCKET KEY VALUE       the key has this value
  if-exists BUCKET KEY            the key has a value
  if-absent BUCKET KEY            the key has no value
  put BUCKET KEY VALUE            with --content-type, --meta, --ttl and --keep-ttl
  patch BUCKET KEY PATCH          a merge patch, with the same flags
  json-patch BUCKET KEY PATCH     a JSON Patch: see "ringctl patch --help"
  delete BUCKET KEY
  get BUCKET KEY                  prints the version and the value
  bucket-type NAME                replaces --bucket-type for the steps after it

Conditions are checked before all operations. If one fails, the exit code is 6, and
the message names it. The same holds for a patch that fails. Put -- before the steps
if a value begins with a minus sign.

With "-o json" it prints {"results":[...]}, one for each operation. That of a get is
what "ringctl get" prints. If an earlier attempt has committed and its answer was
lost, there are no results, and "replayed" is true. A refusal has the positions of
the failed conditions, from 0, in "failed_conditions".`,
		Example: `  ringctl bucket-type create bank --strict
  ringctl transact --bucket-type bank if-absent accounts alice put accounts alice 100 put accounts bob 0
  ringctl transact --bucket-type bank get accounts alice get accounts bob`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			steps, err := parseSteps(args, key)
			if err != nil {
				return err
			}
			options, err := stored.options(cmd)
			if err != nil {
				return err
			}
			d, err := cli.ParseDelivery(delivery)
			if err != nil {
				return err
			}
			if d == client.AtMostOnce {
				return exit.Usagef("--delivery must be at-least-once or exactly-once for a transaction, because the client has to learn the outcome")
			}
			return ctl.WithClient(cmd, func(ctx context.Context, c *client.Client) error {
				t, operations := transactionOf(c, steps, options)
				done, err := c.Transact(ctx, t, client.Deliver(d))
				if err != nil {
					return transactionFailure(err)
				}
				return printCommitted(ctl, operations, done)
			})
		},
	}
	key.Define(ctl, cmd)
	stored.defineAttributes(cmd, ttlOfType)
	stored.defineKeepTTL(cmd)
	cmd.Flags().StringVar(&delivery, "delivery", "at-least-once",
		"at-least-once, or exactly-once, which allows another attempt after a lost answer")
	return cmd
}

// transactionStep is a condition or an operation on the command line.
type transactionStep struct {
	word string
	printing.Object
	value   []byte
	version uint64
}

// stepArguments maps each kind of transaction step to the names of its arguments.
var stepArguments = map[string][]string{
	"if-version":  {"BUCKET", "KEY", "VERSION"},
	"if-value":    {"BUCKET", "KEY", "VALUE"},
	"if-exists":   {"BUCKET", "KEY"},
	"if-absent":   {"BUCKET", "KEY"},
	"put":         {"BUCKET", "KEY", "VALUE"},
	"patch":       {"BUCKET", "KEY", "PATCH"},
	"json-patch":  {"BUCKET", "KEY", "PATCH"},
	"delete":      {"BUCKET", "KEY"},
	"get":         {"BUCKET", "KEY"},
	"bucket-type": {"NAME"},
}

func parseSteps(args []string, key cli.KeyFlags) (steps []transactionStep, err error) {
	for len(args) > 0 {
		s := transactionStep{word: args[0]}
		names, isKnown := stepArguments[s.word]
		switch {
		case !isKnown:
			return nil, exit.New(exit.Usage, `the step before it may lack an argument: see "ringctl transact --help"`,
				"unknown transaction step %q", printing.Short(s.word))
		case len(args) <= len(names):
			return nil, exit.New(exit.Usage,
				fmt.Sprintf("use %s %s", s.word, strings.Join(names, " ")), "%s is missing", names[len(args)-1])
		}
		own := args[1 : 1+len(names)]
		args = args[1+len(names):]
		if s.word == "bucket-type" {
			if own[0] == "" {
				return nil, exit.Usagef("NAME is empty: name a bucket type")
			}
			key.BucketType = own[0]
			continue
		}
		s.BucketType = key.BucketType
		s.Bucket, s.Key, err = key.Read(own)
		if err != nil {
			return nil, err
		}
		s.value = []byte(own[len(own)-1])
		if s.word == "if-version" {
			s.version, err = strconv.ParseUint(own[2], 10, 64)
			if err != nil {
				return nil, exit.Usagef("VERSION %q is not a version number: use the one that a get has printed, or 0",
					printing.Short(own[2]))
			}
		}
		steps = append(steps, s)
	}
	return steps, nil
}

// transactionOf builds a transaction from steps. It also returns the steps that are operations
// rather than conditions.
func transactionOf(
	c *client.Client, steps []transactionStep, options []client.PutOption,
) (t client.Transaction, operations []transactionStep) {
	for _, s := range steps {
		switch b := c.BucketType(s.BucketType).Bucket(s.Bucket); s.word {
		case "if-version", "if-absent":
			t.If = append(t.If, b.HasVersion(s.Key, s.version))
		case "if-value":
			t.If = append(t.If, b.HasValue(s.Key, s.value))
		case "if-exists":
			t.If = append(t.If, b.Exists(s.Key))
		case "put":
			t.Then = append(t.Then, b.PutOp(s.Key, s.value, options...))
			operations = append(operations, s)
		case "patch":
			t.Then = append(t.Then, b.PatchOp(s.Key, s.value, options...))
			operations = append(operations, s)
		case "json-patch":
			t.Then = append(t.Then, b.JSONPatchOp(s.Key, s.value, options...))
			operations = append(operations, s)
		case "delete":
			t.Then = append(t.Then, b.DeleteOp(s.Key))
			operations = append(operations, s)
		case "get":
			t.Then = append(t.Then, b.GetOp(s.Key))
			operations = append(operations, s)
		}
	}
	return t, operations
}

func transactionFailure(err error) error {
	e := exit.Of(err)
	if refusal, ok := errors.AsType[*client.ConditionsError](err); ok {
		e.Hint = "read the keys and decide again"
		e.FailedConditions = refusal.Failed
	} else if e.MaybeApplied {
		e.Hint = "read the keys to find out: repeating the transaction could replace newer values"
	}
	return e
}

func printCommitted(ctl *cli.Session, operations []transactionStep, done client.Committed) error {
	if ctl.JSON() {
		out := []byte(`{"results":[`)
		for i, result := range done.Results {
			if i > 0 {
				out = append(out, ',')
			}
			out = operations[i].appendResult(out, result)
		}
		return printing.Raw(ctl.Out, fmt.Appendf(out, `],"replayed":%t}`, done.Replayed))
	}
	if done.Replayed {
		fmt.Fprintln(ctl.Out, "committed by an earlier attempt, whose results are lost")
	} else if len(operations) == 0 {
		fmt.Fprintln(ctl.Out, "all conditions hold")
	}
	for i, result := range done.Results {
		s := operations[i]
		switch name := printing.Name(s.Key) + " in " + printing.Name(s.Bucket); {
		case s.word == "put":
			fmt.Fprintf(ctl.Out, "put %s as version %d\n", name, result.Version)
		case s.word == "patch", s.word == "json-patch":
			fmt.Fprintf(ctl.Out, "patched %s as version %d\n", name, result.Version)
		case s.word == "delete":
			fmt.Fprintf(ctl.Out, "deleted %s\n", name)
		case len(result.Siblings) == 0:
			fmt.Fprintf(ctl.Out, "%s has no value\n", name)
		default:
			fmt.Fprintf(ctl.Out, "%s has version %d: %s\n",
				name, result.Version, printing.Name(string(result.Siblings[0].Value)))
		}
	}
	return nil
}

// appendResult appends the result of the operation s as JSON.
func (s transactionStep) appendResult(out []byte, result client.Object) []byte {
	s.Found = result
	if s.word == "get" {
		return append(out, s.JSON()...)
	}
	out = append(s.AppendName(append(out, '{')), `,"context":"`...)
	out = append(base64.StdEncoding.AppendEncode(out, result.Context), '"')
	return append(printing.AppendVersion(out, result.Version), '}')
}
