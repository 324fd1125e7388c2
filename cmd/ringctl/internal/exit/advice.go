package exit

import (
	"regexp"
	"strings"
)

// Errors from members never mention ringctl commands, because most callers are programs. This file
// adds hints that name the commands.

// errorHint is a hint that ringctl adds to an error from a member.
type errorHint struct {
	// says is a substring of the error messages to which the hint applies.
	says string
	// text is the hint. The placeholder NAME is replaced with the part of the error message that the
	// regexp below captures.
	text string
	name *regexp.Regexp
}

var allAdvice = []errorHint{
	{says: `there is no bucket type "`, text: "ringctl bucket-type list names those that exist"},
	{says: `there is no user "`, text: "ringctl user list names those that exist"},
	{says: `there is no role "`, text: "ringctl role list names those that exist"},
	{says: `there is no member "`, text: "ringctl members lists all members"},
	{says: "there is no such setting", text: "ringctl settings lists them"},
	{says: "(value_bytes_max)", text: "ringctl settings set value_bytes_max SIZE raises it"},
	{says: "have the quota raised", text: "ringctl bucket-type update --bytes-max raises it"},

	{says: "use the operations for data types", text: "these are ringctl counter, set, map, register, flag and hll"},
	{says: "and inspect shows one object", text: "ringctl verify tells which differ"},
	{says: "is for all partitions, and takes no key", text: "use ringctl call --all"},
	{
		says: "have its feed switched on",
		text: "ringctl bucket-type update NAME --feed switches it on",
		name: regexp.MustCompile(`bucket type "([\w.-]+)" keeps no`),
	},
	{
		says: "has no index",
		text: "ringctl bucket-type update NAME --index FIELD adds one",
		name: regexp.MustCompile(`bucket type "([\w.-]+)" has no index`),
	},
	{says: "does not say which groups are new", text: "ringctl groups admit-new admits them all"},
	{
		says: "promote this site to be the home",
		text: "ringctl site promote NAME says what that loses",
		name: regexp.MustCompile(`bucket type "([\w.-]+)" is read-only`),
	},
	{
		says: "or open the type here",
		text: "ringctl site open NAME does that",
		name: regexp.MustCompile(`bucket type "([\w.-]+)" is read-only`),
	},

	{
		says: "commit the first plan",
		text: `see with "ringctl plan" who would own what, and apply it with "ringctl commit"`,
	},
	{
		says: "stage its join first",
		text: "ringctl join NAME stages it",
		name: regexp.MustCompile(`member (\S+) has not joined`),
	},
	{says: "cancel its moves to keep it", text: "ringctl cancel does that"},
	{says: "drop what is staged first", text: "ringctl abort does that"},
	{
		says: "bring one of its members back instead",
		text: "ringctl abort drops the change, and ringctl commit --accept-data-loss accepts the loss",
	},
	{says: "an operator has to bring the data back", text: "ringctl status says what to do"},
	{says: "so that nothing is to be recovered", text: "ringctl remove, or replace, takes them out"},
	{says: "the new recovery generation is saved", text: "ringctl status shows when it has a leader"},
	{
		says: "it brings in what it holds by itself",
		text: "ringctl remove NAME and ringctl commit do that",
		name: regexp.MustCompile(`that of member (\S+), which`),
	},
}

var command = regexp.MustCompile(`ringctl [a-z-]+`)

// withAdvice appends the matching hint from allAdvice to an error message. It adds none if the
// message already names the command, as messages of earlier releases do.
func withAdvice(message string) string {
	for _, a := range allAdvice {
		if !strings.Contains(message, a.says) || strings.Contains(message, command.FindString(a.text)) {
			continue
		}
		if a.name == nil {
			return message + "; " + a.text
		}
		if found := a.name.FindStringSubmatch(message); found != nil {
			return message + "; " + strings.Replace(a.text, "NAME", found[1], 1)
		}
	}
	return message
}
