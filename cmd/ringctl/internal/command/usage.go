package command

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/command/lock"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
)

// guessedPathFlags lists flag names that users may try by mistake when a command expects its path
// as an argument.
var guessedPathFlags = []string{"to", "from", "backup-to", "dir", "file", "path", "out", "dest", "target"}

// flagError explains an error about an unknown flag. The user may have misspelled a flag or a
// command, or typed a value that begins with a dash.
func flagError(ctl *cli.Session, cmd *cobra.Command, err error) error {
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	if !ok {
		return err
	}
	if unknown.GetSpecifiedName() == "password" { // the general advice below would echo the password
		return errors.New("no flag takes a password, since others can read command lines: use a password file, or let ringctl ask")
	}
	_, _, takesArguments := strings.Cut(cmd.Use, " ")
	if cmd.HasSubCommands() && !takesArguments && cmd.Flags().NArg() > 0 {
		return unknownCommand(cmd, cmd.Flags().Arg(0))
	}
	if takesPaths(cmd) && slices.Contains(guessedPathFlags, unknown.GetSpecifiedName()) {
		usage, _, _ := strings.Cut(cmd.UseLine(), " [flags]")
		return fmt.Errorf("%w: give the path as an argument: %q", err, usage)
	}
	typed := "-" + unknown.GetSpecifiedShortnames()
	if unknown.GetSpecifiedShortnames() == "" {
		typed = "--" + unknown.GetSpecifiedName()
		err = withSimilar(err, similarFlags(cmd, unknown.GetSpecifiedName()))
	}
	if !takesArguments || strings.HasPrefix(cmd.CommandPath(), "ringctl lock ") {
		// Don't suggest "--": it is useless without arguments, and after "ringctl lock" it introduces a
		// program to run.
		return err
	}
	if cmd.Name() == "lock" { // the flag may be meant for the program to run, which must follow "--"
		return fmt.Errorf("%w; %s", err, lock.Usage)
	}
	line, ok := withDashes(ctl, cmd, typed)
	if !ok {
		return err
	}
	return fmt.Errorf("%w; if %s is a value, put -- before it, after all flags%s", err, typed, line)
}

// withDashes returns a corrected command line to suggest, in which all flags come first, and "--"
// precedes the argument that was mistaken for a flag. It reports false if cmd would refuse the
// arguments of that line.
func withDashes(ctl *cli.Session, cmd *cobra.Command, typed string) (line string, ok bool) {
	at := slices.IndexFunc(ctl.Args, func(arg string) bool { return strings.HasPrefix(arg, typed) })
	if at < 0 {
		return "", true
	}
	flags, values := splitFlags(cmd.Flags(), ctl.Args[at+1:])
	arguments := slices.Concat(cmd.Flags().Args(), []string{ctl.Args[at]}, values)
	// Some commands take other arguments depending on a flag.
	if err := cmd.Flags().Parse(flags); err != nil {
		return "", false
	}
	if err := cmd.ValidateArgs(arguments); err != nil {
		return "", false
	}
	if slices.Contains(values, "-") && cmd.Flags().Lookup("file") != nil {
		return ", and give --file /dev/stdin in place of -", true // after "--", the dash would be stored
	}
	line = ": ringctl"
	for _, arg := range slices.Concat(ctl.Args[:at], flags, []string{"--", ctl.Args[at]}, values) {
		line += " " + printing.ShellWord(arg)
	}
	return line, true
}

// splitFlags separates the flags in args, with their values, from the other arguments.
func splitFlags(known *pflag.FlagSet, args []string) (flags, values []string) {
	for i := 0; i < len(args); i++ {
		arg := args[i]
		var flag *pflag.Flag
		isSet := strings.Contains(arg, "=")
		switch {
		case strings.HasPrefix(arg, "--"):
			name, _, _ := strings.Cut(arg[2:], "=")
			flag = known.Lookup(name)
		case len(arg) > 1 && arg[0] == '-':
			flag = known.ShorthandLookup(arg[1:2])
			isSet = len(arg) > 2
		}
		if flag == nil {
			values = append(values, arg)
			continue
		}
		flags = append(flags, arg)
		if !isSet && flag.NoOptDefVal == "" && i+1 < len(args) {
			i++
			flags = append(flags, args[i])
		}
	}
	return flags, values
}

// similarFlags returns the flags of cmd that resemble the given misspelled name.
func similarFlags(cmd *cobra.Command, name string) []string {
	all := new(cobra.Command) // cobra suggests only commands, so present each flag as a command
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		all.AddCommand(&cobra.Command{Use: f.Name, Run: func(*cobra.Command, []string) {}})
	})
	var out []string
	for _, similar := range similarCommands(all, name) {
		out = append(out, "--"+similar)
	}
	return out
}

// similarCommands returns the subcommands of cmd that resemble the given misspelled name. It allows
// two differing letters, or one for a short name.
func similarCommands(cmd *cobra.Command, name string) []string {
	cmd.SuggestionsMinimumDistance = min(2, len(name)/2)
	names := cmd.SuggestionsFor(name) // lists a command twice if both its name and an alias match
	slices.Sort(names)
	return slices.Compact(names)
}

func withSimilar(err error, names []string) error {
	if len(names) == 0 {
		return err
	}
	return fmt.Errorf("%w: the most similar is %s", err, strings.Join(names, " or "))
}

func unknownCommand(cmd *cobra.Command, name string) error {
	err := fmt.Errorf("unknown command %q for %q", name, cmd.CommandPath())
	similar := similarCommands(cmd, name)
	if len(similar) > 0 || !cmd.HasParent() {
		return withSimilar(err, similar)
	}
	var all []string
	for _, sub := range cmd.Commands() {
		all = append(all, sub.Name())
	}
	return fmt.Errorf("%w: use one of %s", err, strings.Join(all, ", "))
}

// explainArguments makes cmd and its subcommands show their usage when given wrong arguments.
func explainArguments(cmd *cobra.Command) {
	if check := cmd.Args; check != nil {
		cmd.Args = func(cmd *cobra.Command, args []string) error {
			err := check(cmd, args)
			switch {
			case err == nil:
				return nil
			case cmd.HasSubCommands():
				return unknownCommand(cmd, args[0])
			}
			usage, _, _ := strings.Cut(cmd.UseLine(), " [flags]")
			switch fewer := acceptedArgCount(check, cmd, args); {
			case fewer > 0:
				return fmt.Errorf("too many arguments: use %q, and quote what has blanks in it", usage)
			case fewer == 0:
				return fmt.Errorf("too many arguments: %q takes none", usage)
			}
			return fmt.Errorf("%w: use %q", err, usage)
		}
	}
	for _, sub := range cmd.Commands() {
		explainArguments(sub)
	}
}

// acceptedArgCount returns the largest n < len(args) for which args[:n] passes the given check, or
// -1 if there is none.
func acceptedArgCount(check cobra.PositionalArgs, cmd *cobra.Command, args []string) int {
	n := len(args) - 1
	for n >= 0 && check(cmd, args[:n]) != nil {
		n--
	}
	return n
}
