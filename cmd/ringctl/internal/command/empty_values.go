package command

import (
	"fmt"
	"regexp"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/ringd/ringd/cmd/ringctl/internal/clusters"
)

// An unset shell variable gives a flag or an argument an empty value. If that counted as leaving it
// out, a command would select all keys, or drop its condition. So every command refuses empty values,
// except those that this file lists.

// flagsThatMayBeEmpty are the flags whose empty value selects no more than any other value does.
var flagsThatMayBeEmpty = []string{
	"context",      // the context of a read that found no value
	"equal",        // matches the empty text
	"content-type", // is stored with the value
	// These override the environment or the configuration file, as the login's settings do.
	"key-file", "credentials-file",
}

// argumentsThatMayBeEmpty names the arguments that are data, as the usage lines of commands do.
var argumentsThatMayBeEmpty = []string{"ARGUMENT", "ELEMENT", "MESSAGE", "STEP", "TERM", "VALUE", "ZONE"}

// refuseEmptyValues makes all commands check their flags and arguments before they run.
func refuseEmptyValues(root *cobra.Command) {
	next := root.PersistentPreRunE
	root.PersistentPreRunE = func(cmd *cobra.Command, args []string) error {
		if err := checkFlagsNotEmpty(cmd); err != nil {
			return err
		}
		if err := checkArgumentsNotEmpty(cmd, args); err != nil {
			return err
		}
		return next(cmd, args)
	}
}

func checkFlagsNotEmpty(cmd *cobra.Command) (err error) {
	cmd.Flags().Visit(func(f *pflag.Flag) {
		if isEmpty(f.Value) && !flagMayBeEmpty(cmd, f.Name) {
			err = fmt.Errorf("--%s is empty: give it a value, or leave the flag out", f.Name)
		}
	})
	return err
}

func isEmpty(v pflag.Value) bool {
	if list, ok := v.(pflag.SliceValue); ok {
		return len(list.GetSlice()) == 0 || slices.Contains(list.GetSlice(), "")
	}
	return v.String() == ""
}

func flagMayBeEmpty(cmd *cobra.Command, name string) bool {
	isLoginSetting := slices.ContainsFunc(new(clusters.Cluster).Settings(),
		func(s clusters.Setting) bool { return s.Flag == name })
	isPartOfNewKey := cmd.Name() == "insert" && name == "prefix"
	return isLoginSetting || isPartOfNewKey || slices.Contains(flagsThatMayBeEmpty, name)
}

func checkArgumentsNotEmpty(cmd *cobra.Command, args []string) error {
	names := argumentNames(cmd)
	if len(names) == 0 {
		return nil // cobra's own commands, for help and completion, take any words
	}
	for i, arg := range args {
		if name := names[min(i, len(names)-1)]; arg == "" && !slices.Contains(argumentsThatMayBeEmpty, name) {
			return fmt.Errorf("%s is empty: it must have at least 1 byte", name)
		}
	}
	return nil
}

var (
	// flagOrAlternative matches the parts of a usage line that add no argument, such as "--bucket BUCKET"
	// and "| DIR".
	flagOrAlternative = regexp.MustCompile(`--[a-z-]+( [A-Z]+)?|\| [^\])}]*`)
	argumentName      = regexp.MustCompile(`[A-Z][A-Z:-]*`)
)

// argumentNames returns the names of the arguments in the usage line of cmd. The last one may repeat.
func argumentNames(cmd *cobra.Command) []string {
	return argumentName.FindAllString(flagOrAlternative.ReplaceAllString(cmd.Use, ""), -1)
}
