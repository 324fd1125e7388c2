package backup

import (
	"os"
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
)

var (
	// reservedWords look like subcommands, so "ringctl backup" rejects them as its argument even if
	// such a directory exists.
	reservedWords = []string{"ls", "show", "status", "create", "restore", "help"}
	// otherCommands are commands of other backup tools.
	otherCommands = []string{
		"check", "validate", "info", "inspect", "run", "start", "stop", "cancel", "resume",
		"delete", "remove", "rm", "prune",
	}
)

// checkNoCommand returns an error if an argument of "ringctl backup" was probably meant as a
// subcommand. Otherwise a typo would write all data, unencrypted, to a new directory.
func checkNoCommand(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	word := args[0]
	_, err := os.Stat(word)
	isNew := err != nil
	if sub := similarCommand(cmd, word); isNew && sub != "" {
		return exit.Usagef(`%q is not a command of backup: use "ringctl backup %s", or ./%[1]s for a new directory`,
			word, sub)
	}
	isOtherCommand := slices.Contains(slices.Concat(reservedWords, otherCommands), strings.ToLower(word)) ||
		resembles(word, "restore")
	if slices.Contains(reservedWords, word) || (isNew && isOtherCommand) {
		return exit.Usagef(`%q is not a command of backup: "ringctl backup list" lists backups, "ringctl restore" restores one, "ringctl backup --help" has the other commands, and ./%[1]s names a directory`, word)
	}
	if len(args) != 2 {
		return nil
	}
	// Detect a subcommand that was typed after the location. "now" is exempt, because it accepts no
	// location.
	if sub := similarCommand(cmd, args[1]); sub != "" && sub != "now" {
		return exit.Usagef("put the subcommand before the backup location: ringctl backup %s %s",
			sub, printing.ShellWord(word))
	}
	return nil
}

// similarCommand returns the name of the subcommand that word resembles, or "".
func similarCommand(cmd *cobra.Command, word string) string {
	for _, sub := range cmd.Commands() {
		if resembles(word, sub.Name()) {
			return sub.Name()
		}
	}
	return ""
}

// resembles reports whether word may be a mistyped or shortened command. A word that contains
// anything but letters is assumed to be a path.
func resembles(word, command string) bool {
	word = strings.ToLower(word)
	switch {
	case strings.ContainsFunc(word, func(r rune) bool { return !unicode.IsLetter(r) }):
		return false
	case len(word) >= 3 && strings.HasPrefix(command, word):
		return true
	case len(command) <= 3 && strings.Trim(word, command) != "":
		return false // a different letter makes a different short word, such as "new" or "nov"
	case len(command) >= 6 && strings.HasPrefix(word, command[:1]):
		return withinEdits(word, command, 2)
	}
	return withinEdits(word, command, 1)
}

// withinEdits reports whether at most n edits turn a into b. An edit adds, drops or replaces a
// byte, or swaps two neighbours.
func withinEdits(a, b string, n int) bool {
	switch {
	case n < 0:
		return false
	case a == "" || b == "":
		return len(a)+len(b) <= n
	case a[0] == b[0]:
		return withinEdits(a[1:], b[1:], n)
	}
	isSwapped := len(a) > 1 && len(b) > 1 && a[0] == b[1] && a[1] == b[0]
	if isSwapped && withinEdits(a[2:], b[2:], n-1) {
		return true
	}
	return withinEdits(a[1:], b, n-1) || withinEdits(a, b[1:], n-1) || withinEdits(a[1:], b[1:], n-1)
}
