package keys

import (
	"encoding/base64"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
)

// contextFlags are the flags that give a write its causal context and its condition.
type contextFlags struct {
	context           string
	ifMatch, ifExists bool
}

func (f *contextFlags) define(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.context, "context", "",
		`what the write replaces: the context that "get --context-only" or "get -o json" printed`)
	cmd.Flags().BoolVar(&f.ifMatch, "if-match", false,
		"refuse the write if the key has anything that --context does not cover, or, if that is empty, a value")
	cmd.Flags().BoolVar(&f.ifExists, "if-exists", false, "refuse the write if the key has no value")
	cmd.MarkFlagsMutuallyExclusive("if-exists", "context")
}

// option returns the write option for --context, --if-match or --if-exists, or nil if none was
// given.
func (f *contextFlags) option(cmd *cobra.Command) (client.WriteOption, error) {
	if !cmd.Flags().Changed("context") {
		if f.ifMatch {
			return nil, exit.Usagef(`--if-match needs --context, as "get --context-only" prints it`)
		}
		if f.ifExists {
			return client.IfExists(), nil
		}
		return nil, nil
	}
	c, err := base64.StdEncoding.DecodeString(strings.TrimSpace(f.context))
	if err != nil {
		return nil, exit.Usagef("--context is not base64: give it as \"get --context-only\" printed it")
	}
	if f.ifMatch {
		return client.IfMatch(c), nil
	}
	return client.Replaces(append(client.Context{}, c...)), nil // never nil, which a deletion refuses
}

// isEmptyAlone reports whether --context is empty, and given without --if-match.
func (f *contextFlags) isEmptyAlone(cmd *cobra.Command) bool {
	return cmd.Flags().Changed("context") && !f.ifMatch && strings.TrimSpace(f.context) == ""
}
