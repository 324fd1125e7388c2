package cli

import (
	"encoding/base64"
	"fmt"

	"github.com/spf13/cobra"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
)

// KeyFlags are the flags that qualify the BUCKET and KEY arguments.
type KeyFlags struct {
	BucketType string
	Base64     bool
}

// Define registers the flags on cmd.
func (k *KeyFlags) Define(s *Session, cmd *cobra.Command) {
	s.BucketTypeFlag(cmd, &k.BucketType)
	cmd.Flags().BoolVar(&k.Base64, "base64", false,
		"BUCKET and KEY are given in base64 (for bytes that a command line can't hold)")
}

// BucketTypeFlag registers the --bucket-type flag on cmd.
func (s *Session) BucketTypeFlag(cmd *cobra.Command, to *string) {
	cmd.Flags().StringVar(to, "bucket-type", "default", "bucket type")
	Must(cmd.RegisterFlagCompletionFunc("bucket-type", s.CompleteBucketTypes))
}

// Name returns the bucket, key or collection name given in arg, decoding it if --base64 is set. The
// first parameter labels the argument in errors, for example as "KEY".
func (k *KeyFlags) Name(what, arg string) (string, error) {
	if k.Base64 {
		b, err := base64.StdEncoding.DecodeString(arg)
		if err != nil {
			return "", exit.Usagef("%s %q is not base64, but --base64 was given", what, arg)
		}
		arg = string(b)
	}
	if arg == "" {
		return "", exit.Usagef("%s is empty: it must have at least 1 byte", what)
	}
	return arg, nil
}

// Read reads BUCKET and, if there is one, KEY.
func (k *KeyFlags) Read(args []string) (bucket, key string, err error) {
	if bucket, err = k.Name("BUCKET", args[0]); err != nil || len(args) < 2 {
		return bucket, "", err
	}
	key, err = k.Name("KEY", args[1])
	return bucket, key, err
}

// QuorumFlag is the value of a quorum flag such as --r or --w. It records whether the flag was given.
type QuorumFlag struct {
	Given bool
	Value client.Count
}

// Set implements pflag.Value.
func (c *QuorumFlag) Set(s string) error {
	v, err := client.ParseCount(s)
	if err != nil {
		return fmt.Errorf("use a number, one, quorum, all or none")
	}
	c.Given = true
	c.Value = v
	return nil
}

// String implements pflag.Value.
func (c *QuorumFlag) String() string {
	if !c.Given {
		return ""
	}
	return c.Value.String()
}

// Type implements pflag.Value.
func (*QuorumFlag) Type() string { return "COUNT" }

// Message returns the count as a protobuf message, or nil if the flag was not given.
func (c *QuorumFlag) Message() *ringdv1.Count {
	symbols := map[client.Count]ringdv1.Count_Symbol{
		client.Quorum: ringdv1.Count_QUORUM, client.All: ringdv1.Count_ALL, client.None: ringdv1.Count_NONE,
	}
	if !c.Given {
		return nil
	}
	if s, ok := symbols[c.Value]; ok {
		return &ringdv1.Count{Count: &ringdv1.Count_Symbol_{Symbol: s}}
	}
	return &ringdv1.Count{Count: &ringdv1.Count_Number{Number: uint32(c.Value)}}
}

// DefineCount registers a quorum flag, such as --r or --w, on cmd.
func DefineCount(cmd *cobra.Command, to *QuorumFlag, name, usage string) {
	cmd.Flags().Var(to, name, usage)
	Must(cmd.RegisterFlagCompletionFunc(name,
		cobra.FixedCompletions([]string{"one", "quorum", "all", "none"}, cobra.ShellCompDirectiveNoFileComp)))
}

// SloppyFlags are --sloppy and --no-sloppy.
type SloppyFlags struct{ on, off bool }

// Define registers the flags on cmd.
func (s *SloppyFlags) Define(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&s.on, "sloppy", false,
		"sloppy quorum: let fallbacks replace unreachable owners (default: as the bucket type says)")
	cmd.Flags().BoolVar(&s.off, "no-sloppy", false, "no sloppy quorum: only owners count")
	cmd.MarkFlagsMutuallyExclusive("sloppy", "no-sloppy")
}

// Option returns the client option for --sloppy or --no-sloppy, or nil if neither flag was given.
func (s *SloppyFlags) Option(cmd *cobra.Command) *client.SloppyOption {
	var o client.SloppyOption
	switch {
	case cmd.Flags().Changed("sloppy"):
		o = client.Sloppy(s.on)
	case cmd.Flags().Changed("no-sloppy"):
		o = client.Sloppy(!s.off)
	default:
		return nil
	}
	return &o
}

// ReadFlags holds the quorum flags shared by all commands that read keys.
type ReadFlags struct {
	R, pr  QuorumFlag
	Sloppy SloppyFlags
}

// Define registers the flags on cmd.
func (f *ReadFlags) Define(cmd *cobra.Command) {
	DefineCount(cmd, &f.R, "r", "read quorum: a number, one, quorum or all (default: as the bucket type says)")
	DefineCount(cmd, &f.pr, "pr", "how many of them are primaries: a number, one, quorum, all or none")
	f.Sloppy.Define(cmd)
}

// Options returns the options of a get for the flags that were given.
func (f *ReadFlags) Options(cmd *cobra.Command) []client.GetOption {
	var all []client.GetOption
	if f.R.Given {
		all = append(all, client.R(f.R.Value))
	}
	if f.pr.Given {
		all = append(all, client.PR(f.pr.Value))
	}
	if s := f.Sloppy.Option(cmd); s != nil {
		all = append(all, *s)
	}
	return all
}

// FetchOptions is like Options, for a read of a data type.
func (f *ReadFlags) FetchOptions(cmd *cobra.Command) []client.FetchOption {
	var all []client.FetchOption
	if f.R.Given {
		all = append(all, client.R(f.R.Value))
	}
	if s := f.Sloppy.Option(cmd); s != nil {
		all = append(all, *s)
	}
	return all
}

// WriteQuorumFlags are the flags that say how many owners have to acknowledge a write.
type WriteQuorumFlags struct{ w, pw, dw QuorumFlag }

// Define registers the flags on cmd.
func (f *WriteQuorumFlags) Define(cmd *cobra.Command) {
	DefineCount(cmd, &f.w, "w", "write quorum: a number, one, quorum or all (default: as the bucket type says)")
	DefineCount(cmd, &f.pw, "pw", "how many of them are primaries: a number, one, quorum, all or none")
	DefineCount(cmd, &f.dw, "dw", "how many of them have it on disk (fsync): a number, one, quorum, all or none")
}

// Options returns the options for the flags that were given.
func (f *WriteQuorumFlags) Options() []client.WriteOption {
	var all []client.WriteOption
	for _, c := range []struct {
		*QuorumFlag
		option func(client.Count) client.WriteOption
	}{{&f.w, client.W}, {&f.pw, client.PW}, {&f.dw, client.DW}} {
		if c.Given {
			all = append(all, c.option(c.Value))
		}
	}
	return all
}

// WriteFlags holds the quorum flags shared by puts, deletes and updates.
type WriteFlags struct {
	counts WriteQuorumFlags
	Sloppy SloppyFlags
}

// Define registers the flags on cmd.
func (f *WriteFlags) Define(cmd *cobra.Command) {
	f.counts.Define(cmd)
	f.Sloppy.Define(cmd)
}

// WriteOption is an option that puts and deletes have in common.
type WriteOption interface {
	client.PutOption
	client.DeleteOption
	client.UpdateOption
}

// Options returns the options for the flags that were given.
func (f *WriteFlags) Options(cmd *cobra.Command) []WriteOption {
	var all []WriteOption
	for _, o := range f.counts.Options() {
		all = append(all, o)
	}
	if s := f.Sloppy.Option(cmd); s != nil {
		all = append(all, *s)
	}
	return all
}

// DefineDelivery registers the --delivery flag on cmd.
func DefineDelivery(cmd *cobra.Command, to *string, byDefault string) {
	cmd.Flags().StringVar(to, "delivery", byDefault, "at-most-once, at-least-once or exactly-once")
	Must(cmd.RegisterFlagCompletionFunc("delivery",
		cobra.FixedCompletions([]string{"at-most-once", "at-least-once", "exactly-once"},
			cobra.ShellCompDirectiveNoFileComp)))
}

// ParseDelivery reads the value of --delivery.
func ParseDelivery(name string) (client.Delivery, error) {
	d, ok := map[string]client.Delivery{
		"at-most-once": client.AtMostOnce, "at-least-once": client.AtLeastOnce, "exactly-once": client.ExactlyOnce,
	}[name]
	if !ok {
		return d, exit.Usagef("--delivery %q: use at-most-once, at-least-once or exactly-once", name)
	}
	return d, nil
}

// AsPut turns the common options into options of a put.
func AsPut(in []WriteOption) []client.PutOption {
	var out []client.PutOption
	for _, o := range in {
		out = append(out, o)
	}
	return out
}

// AsDelete turns the common options into options of a delete.
func AsDelete(in []WriteOption) []client.DeleteOption {
	var out []client.DeleteOption
	for _, o := range in {
		out = append(out, o)
	}
	return out
}
