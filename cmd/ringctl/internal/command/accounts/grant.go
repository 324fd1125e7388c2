package accounts

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/internal/format/knownerror"
)

func grantCommand(ctl *cli.Session) *cobra.Command {
	f := grantFlags{preposition: "to"}
	return f.define(ctl, &cobra.Command{
		Use:   "grant",
		Short: "Allow actions to a user or a role, or give a role to a user",
		Long: `grant allows actions on a range of buckets, or gives a role to a user. What no grant
allows is denied. The actions are:

  read        read values
  write       write and delete values; a condition and a delete without --context
              also need read
  list        list the names of keys and buckets
  administer  all of these, and granting them; on everything, managing the cluster

The range is --bucket, --prefix, a whole --bucket-type, or --everything. A bucket or
prefix is of the type "default", unless --bucket-type names another.

With --topic, read allows subscribing and write allows publishing. A * at its end
stands for all topics that begin so.`,
		Example: `  ringctl grant --action read,write --bucket carts --to shop
  ringctl grant --action read,list --prefix logs- --to-role support
  ringctl grant --action administer --bucket-type sessions --to bob
  ringctl grant --action read --topic 'carts.*' --to shop
  ringctl grant --role readonly --to alice
  ringctl grant list`,
		RunE: func(cmd *cobra.Command, args []string) error {
			g, err := f.read(args)
			if err != nil {
				return err
			}
			done := "granted " + f.describe(g)
			if strings.HasSuffix(cmp.Or(f.bucket, f.prefix), "*") {
				done += "; * is no wildcard here: for several buckets, use --prefix without *"
			}
			if f.role != "" {
				return changeAccounts(ctl, cmd, ringdv1.AccountsClient.GrantRole,
					&ringdv1.GrantRoleRequest{User: f.user, Role: f.role}, done)
			}
			request := &ringdv1.GrantRequest{User: f.user, Role: f.ofRole, Actions: g.actions, Range: g.on}
			return f.withRoleHint(changeAccounts(ctl, cmd, ringdv1.AccountsClient.Grant, request, done))
		},
	})
}

func revokeCommand(ctl *cli.Session) *cobra.Command {
	f := grantFlags{preposition: "from"}
	return f.define(ctl, &cobra.Command{
		Use:   "revoke",
		Short: "Take back a grant or a role",
		Long: `revoke takes back what "ringctl grant" gave, on open connections too. Name the range
exactly as it was granted. A wider grant or a role may still allow the same actions:
"ringctl user show" lists all that a user may do.`,
		Example: `  ringctl revoke --action write --bucket carts --from shop
  ringctl revoke --action read,list --prefix logs- --from-role support
  ringctl revoke --role readonly --from alice`,
		RunE: func(cmd *cobra.Command, args []string) error {
			g, err := f.read(args)
			if err != nil {
				return err
			}
			done := "revoked " + f.describe(g)
			if f.role != "" {
				return changeAccounts(ctl, cmd, ringdv1.AccountsClient.RevokeRole,
					&ringdv1.RevokeRoleRequest{User: f.user, Role: f.role}, done)
			}
			request := &ringdv1.RevokeRequest{User: f.user, Role: f.ofRole, Actions: g.actions, Range: g.on}
			return f.withRoleHint(changeAccounts(ctl, cmd, ringdv1.AccountsClient.Revoke, request, done))
		},
	})
}

// grantFlags are the flags of grant and revoke.
type grantFlags struct {
	// preposition is "to" or "from". It forms the names of the flags that set user and ofRole, such as
	// --to and --to-role.
	preposition  string
	user, ofRole string

	// A command grants either a role, or a list of actions on a range of buckets or topics.
	role                       string
	actions                    []string
	bucketType, bucket, prefix string
	topic                      string
	everything                 bool
}

// define adds the flags and the subcommands to cmd, and returns cmd.
func (f *grantFlags) define(ctl *cli.Session, cmd *cobra.Command) *cobra.Command {
	flags := cmd.Flags()
	flags.StringVar(&f.user, f.preposition, "", "the user whose grants or roles change")
	flags.StringVar(&f.ofRole, f.preposition+"-role", "", "the role whose grants change")
	flags.StringVar(&f.role, "role", "", "a role, instead of actions and a range")
	flags.StringSliceVar(&f.actions, "action", nil, "read, write, list or administer; repeated or with commas")
	flags.StringVar(&f.bucket, "bucket", "", "range: this bucket")
	flags.StringVar(&f.prefix, "prefix", "", "range: all buckets whose names begin with this")
	flags.StringVar(&f.bucketType, "bucket-type", "",
		"range: all buckets of this type; or the type of --bucket and --prefix")
	flags.StringVar(&f.topic, "topic", "", "range: this topic; with * at its end, all topics that begin so")
	flags.BoolVar(&f.everything, "everything", false, "range: the whole cluster")
	for _, name := range []string{
		f.preposition, f.preposition + "-role", "role", "bucket", "prefix", "bucket-type", "topic",
	} {
		flag := flags.Lookup(name)
		flag.Value = &onceFlagValue{Value: flag.Value}
	}
	cli.Must(cmd.RegisterFlagCompletionFunc("bucket-type", ctl.CompleteBucketTypes))
	cmd.Args = cobra.ArbitraryArgs // grantFlags.read rejects arguments, and its error shows an example
	cmd.AddCommand(grantListCommand(ctl), userShowCommand(ctl))
	return cmd
}

// onceFlagValue is a string flag that must not be repeated. If --bucket were repeated, "revoke" would
// silently ignore all but the last.
type onceFlagValue struct {
	pflag.Value
	isSet bool
}

// Set implements pflag.Value.
func (v *onceFlagValue) Set(text string) error {
	if v.isSet {
		return errors.New("the flag is given twice: use one command for each")
	}
	v.isSet = true
	return v.Value.Set(text)
}

// read validates the flags, and returns the actions and the range of buckets or topics that they
// specify. With --role, the result is empty.
func (f *grantFlags) read(args []string) (g rangeGrants, err error) {
	hasRange := f.everything || cmp.Or(f.bucketType, f.bucket, f.prefix, f.topic) != ""
	switch {
	case len(args) > 0:
		return g, exit.Usagef("the argument %q is neither list nor show, the only subcommands: use flags, such as --action read --bucket carts --%s alice",
			args[0], f.preposition)
	case (f.user == "") == (f.ofRole == ""):
		return g, exit.Usagef("give either --%s USER or --%[1]s-role ROLE", f.preposition)
	case f.role != "" && (f.ofRole != "" || len(f.actions) > 0 || hasRange):
		return g, exit.Usagef("--role takes only --%s USER: the role itself defines the actions, and the buckets or topics", f.preposition)
	case f.role != "":
		return g, nil
	case len(f.actions) == 0:
		return g, exit.Usagef("give --action or --role")
	}
	for _, name := range f.actions {
		action, ok := ringdv1.Action_value[actionPrefix+strings.ToUpper(strings.TrimSpace(name))]
		if !ok || action == 0 {
			return g, exit.Usagef("--action %q: use read, write, list or administer", name)
		}
		g.actions = append(g.actions, ringdv1.Action(action))
	}
	g.on, err = f.readRange()
	return g, err
}

func (f *grantFlags) readRange() (*ringdv1.Range, error) {
	bucket := cmp.Or(f.bucket, f.prefix)
	named := bucket != "" || f.bucketType != ""
	bucketAndPrefix := f.bucket != "" && f.prefix != ""
	switch {
	case f.topic != "" && !named && !f.everything:
		return topicRange(f.topic)
	case f.topic != "" || named == f.everything || bucketAndPrefix:
		return nil, exit.Usagef("give one range: --bucket, --prefix, --bucket-type, --topic or --everything")
	case f.everything:
		return &ringdv1.Range{}, nil
	}
	return &ringdv1.Range{
		BucketType: cmp.Or(f.bucketType, "default"),
		Bucket:     []byte(bucket),
		Prefix:     f.prefix != "",
	}, nil
}

// topicsType is the pseudo bucket type that marks a grant on topics.
const topicsType = "$topics"

func topicRange(flag string) (*ringdv1.Range, error) {
	name, isPrefix := strings.CutSuffix(flag, "*")
	if strings.Contains(name, "*") {
		return nil, exit.Usagef("--topic %q: a grant can have * only at its end", flag)
	}
	return &ringdv1.Range{BucketType: topicsType, Bucket: []byte(name), Prefix: isPrefix && name != ""}, nil
}

// withRoleHint suggests --to-role or --from-role if err says that the user does not exist.
func (f *grantFlags) withRoleHint(err error) error {
	e := exit.Of(err)
	if e == nil || e.Code != exit.NotFound || !knownerror.NoUser.Matches(e.Field, e.Message) {
		return err
	}
	e.Hint = fmt.Sprintf("for a role, use --%s-role", f.preposition)
	return e
}

// describe says what is granted or revoked, and for whom.
func (f *grantFlags) describe(g rangeGrants) string {
	switch {
	case f.role != "":
		return fmt.Sprintf("role %s %s user %s", f.role, f.preposition, f.user)
	case f.ofRole != "":
		return fmt.Sprintf("%v %s role %s", g, f.preposition, f.ofRole)
	}
	return fmt.Sprintf("%v %s user %s", g, f.preposition, f.user)
}
