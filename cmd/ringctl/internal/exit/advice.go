package exit

import (
	"regexp"
	"strings"

	"github.com/ringd/ringd/internal/format/knownerror"
)

// Errors from members never mention ringctl commands, because most callers are programs. This file
// adds hints that name the commands.

// errorHint is a hint that ringctl adds to an error from a member.
type errorHint struct {
	// to describes the errors to which the hint applies.
	to knownerror.Pattern
	// text is the hint. The placeholder NAME is replaced with the part of the error message that the
	// regexp below captures, if it matches.
	text string
	name *regexp.Regexp
}

// saying describes an error that has no reason of its own, because its field names a part of the
// request, or because it is quoted in another error.
func saying(phrase string) knownerror.Pattern { return knownerror.Pattern{Phrase: phrase} }

var allAdvice = []errorHint{
	{to: knownerror.NoBucketType, text: "ringctl bucket-type list names those that exist"},
	{to: knownerror.NoUser, text: "ringctl user list names those that exist"},
	{to: knownerror.NoRole, text: "ringctl role list names those that exist"},
	{to: knownerror.NoMember, text: "ringctl members lists all members"},
	{to: saying("there is no such setting"), text: "ringctl settings lists them"},
	{to: saying("(value_bytes_max)"), text: "ringctl settings set value_bytes_max SIZE raises it"},
	{to: knownerror.Quota, text: "ringctl bucket-type update --bytes-max raises it, with --bucket or --prefix if it has one"},

	{
		to:   saying("use a strict bucket type"),
		text: "ringctl bucket-type create NAME --strict creates one, and --bucket-type NAME selects it",
	},
	{to: saying("use the operations for data types"), text: "these are ringctl counter, set, map, register, flag and hll"},
	{to: saying("is for all partitions, and takes no key"), text: "use ringctl call --all"},
	{
		to:   knownerror.NoFeed,
		text: "ringctl bucket-type update NAME --feed switches it on",
		name: regexp.MustCompile(`bucket type "([\w.-]+)" keeps no`),
	},
	{
		to:   saying(`" has no index`),
		text: "ringctl bucket-type update NAME --index FIELD adds one",
		name: regexp.MustCompile(`bucket type "([\w.-]+)" has no index`),
	},
	{to: saying("does not say which groups are new"), text: "ringctl groups admit-new admits them all"},
	{to: saying("assign this one to you"), text: "ringctl groups assign does that"},
	{
		to:   saying("promote this site to be the home"),
		text: "ringctl site promote NAME says what that loses",
		name: regexp.MustCompile(`bucket type "([\w.-]+)" is read-only`),
	},
	{
		to:   saying("or open the type here"),
		text: "ringctl site open NAME does that",
		name: regexp.MustCompile(`bucket type "([\w.-]+)" is read-only`),
	},

	{
		to:   knownerror.NoOwners,
		text: `see with "ringctl plan" who would own what, and apply it with "ringctl commit"`,
	},
	{
		to:   knownerror.NotJoined,
		text: "ringctl join NAME stages it",
		name: regexp.MustCompile(`member (\S+) has not joined`),
	},
	{to: knownerror.Leaving, text: "ringctl cancel does that"},
	{to: knownerror.OtherwiseStaged, text: "ringctl abort does that"},
	{
		to:   knownerror.DataLoss,
		text: "ringctl abort drops the change, and ringctl commit --accept-data-loss accepts the loss",
	},
	{to: saying("an operator has to bring the data back"), text: "ringctl status says what to do"},
	{to: knownerror.NoLeader, text: "start the members that are down; if most are permanently lost, see ringctl recover --help"},
	{to: knownerror.HasLeader, text: "ringctl remove, or replace, takes them out"},
	{to: knownerror.RecoverySaved, text: "ringctl status shows when it has a leader"},
	{
		to:   knownerror.NotRemoved,
		text: "ringctl remove NAME and ringctl commit do that",
		name: regexp.MustCompile(`that of member (\S+), which`),
	},
}

var command = regexp.MustCompile(`ringctl [a-z-]+`)

// adviceFor returns the hint from allAdvice that matches an error message. It returns "" if there is
// none, or if the message already names the command.
func adviceFor(field, message string) string {
	for _, a := range allAdvice {
		if a.to.Matches(field, message) && !strings.Contains(message, command.FindString(a.text)) {
			return a.textFor(message)
		}
	}
	return ""
}

// textFor returns the hint, with the name that the error message has.
func (a errorHint) textFor(message string) string {
	if a.name == nil {
		return a.text
	}
	found := a.name.FindStringSubmatch(message)
	if found == nil {
		return a.text
	}
	return strings.Replace(a.text, "NAME", found[1], 1)
}
