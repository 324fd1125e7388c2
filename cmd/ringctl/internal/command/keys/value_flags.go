package keys

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
)

// valueFlags say where a value comes from, and what is stored with it.
type valueFlags struct {
	contentType string
	metadata    []string
	ttl         time.Duration
	keepsTTL    bool
	file        string
	what        string // name of the argument that --file replaces: "value" or "patch"
}

// define registers the flags on cmd. The argument ttlDefault describes the default of --ttl in the help.
func (f *valueFlags) define(cmd *cobra.Command, what, ttlDefault string) {
	f.what = what
	f.defineAttributes(cmd, ttlDefault)
	cmd.Flags().StringVar(&f.file, "file", "", "take the "+what+" from this file")
}

// defineAttributes registers --content-type, --meta and --ttl on cmd.
func (f *valueFlags) defineAttributes(cmd *cobra.Command, ttlDefault string) {
	flags := cmd.Flags()
	flags.StringVar(&f.contentType, "content-type", "", "MIME type to keep with the value")
	flags.StringArrayVar(&f.metadata, "meta", nil, "NAME=VALUE to keep with the value; may be repeated")
	flags.DurationVar(&f.ttl, "ttl", 0, "lifetime of the value, such as 90s or 12h (default: "+ttlDefault+")")
}

// defineKeepTTL registers --keep-ttl on cmd.
func (f *valueFlags) defineKeepTTL(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&f.keepsTTL, "keep-ttl", false,
		"a strict key that has a value keeps its expiry, and --ttl is only for a new key")
}

const ttlOfType = "as the bucket type says"

func (f *valueFlags) options(cmd *cobra.Command) ([]client.PutOption, error) {
	options := []client.PutOption{client.ContentType(f.contentType)}
	if pairs, err := metadataOf(f.metadata); err != nil {
		return nil, err
	} else if pairs != nil {
		options = append(options, client.Metadata(pairs))
	}
	if cmd.Flags().Changed("ttl") {
		if f.ttl <= 0 {
			return nil, exit.Usagef("--ttl %v: it has to be above 0; leave it out for the default", f.ttl)
		}
		options = append(options, client.WithTTL(f.ttl))
	}
	if f.keepsTTL {
		options = append(options, client.KeepTTL())
	}
	return options, nil
}

// read returns the value to store, from --file or from the positional argument rest[0].
func (f *valueFlags) read(ctl *cli.Session, cmd *cobra.Command, rest []string) ([]byte, error) {
	fromFile := cmd.Flags().Changed("file")
	if len(rest) == 0 && !fromFile {
		form, _, _ := strings.Cut(cmd.Use, " [")
		name := strings.ToUpper(f.what)
		return nil, exit.New(exit.Usage,
			fmt.Sprintf(`use "ringctl %s %s", --file, or - for stdin`, form, name), "%s is missing", name)
	}
	return ctl.ReadValue(rest, f.file, fromFile)
}

func metadataOf(pairs []string) (map[string]string, error) {
	if len(pairs) == 0 {
		return nil, nil
	}
	m := make(map[string]string, len(pairs))
	for _, p := range pairs {
		name, value, ok := strings.Cut(p, "=")
		if !ok || name == "" {
			return nil, exit.Usagef("--meta %q: give it as NAME=VALUE", p)
		}
		if _, twice := m[name]; twice {
			return nil, exit.Usagef("--meta %s is given twice", name)
		}
		m[name] = value
	}
	return m, nil
}

// returnFlag says what the answer to a write has.
type returnFlag string

func (f *returnFlag) define(cmd *cobra.Command) {
	cmd.Flags().StringVar((*string)(f), "return", "nothing",
		"what the key has after the write: nothing, head (without values) or body")
	cli.Must(cmd.RegisterFlagCompletionFunc("return",
		cobra.FixedCompletions([]string{"nothing", "head", "body"}, cobra.ShellCompDirectiveNoFileComp)))
}

func (f *returnFlag) appendOption(options []client.PutOption) ([]client.PutOption, error) {
	switch *f {
	case "nothing":
		return options, nil
	case "head":
		return append(options, client.ReturnHead()), nil
	case "body":
		return append(options, client.ReturnBody()), nil
	}
	return nil, exit.Usagef("--return %q: use nothing, head or body", *f)
}
