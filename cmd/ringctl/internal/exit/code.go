// Package exit turns errors into ringctl's messages and exit codes.
package exit

// Code is an exit code of the process. Scripts rely on the codes, so their meaning never changes.
type Code int

// The exit codes.
const (
	OK           Code = 0
	Failed       Code = 1 // the command failed, wholly or partly, and no other code applies
	Usage        Code = 2 // the command line, or something given with it, is not valid
	NotFound     Code = 3 // the key, bucket type, partition or file does not exist
	Unknown      Code = 4 // no answer in time: a write may or may not have been applied
	Unavailable  Code = 5 // too few owners or no member could be reached, or they are overloaded
	Precondition Code = 6 // a condition such as --if-match failed, or a concurrent change came first
	Siblings     Code = 7 // the key has several concurrent values, but one was expected
	Denied       Code = 8 // TLS or the login failed, or a grant is missing
)

// Help is the text of "ringctl help exit-codes".
const Help = `Every command exits with one of these:

  0  done
  1  failed, or a part of it did (an import or export with failures); for
     "ringctl alarms", an alarm is raised
  2  usage: the command line, or something given with it, is not valid
  3  not found: the key, bucket type, partition or file does not exist
  4  outcome unknown: no answer in time; a write may or may not have been applied
  5  unavailable: no member, or too few owners, could be reached, or they are
     overloaded; a write was not applied
  6  precondition: --if-absent, --if-exists, --if-match, a transaction's condition
     or the plan seen did not hold, or another write won the race; nothing was applied
  7  several siblings where one value was needed: see "ringctl get --help"
  8  denied: a certificate or the login was refused, only one side uses TLS, or a
     grant is missing; the refused request was not applied

"ringctl lock" is the exception: it passes on the exit code of the command that it
runs, which may be any number. See "ringctl lock --help".

What went wrong is said on stderr, in a line that begins with "ringctl:"; with
"-o json" it is an object instead, which is on stdout, too, if there is no result:

  {"error":{"code":"not_found","exit_code":3,"message":"..."}}

with "field", "needed", "got", "maybe_applied", "lasting", "service_code" and
"failed_conditions" where they apply. After "lasting", a retry fails again until
you have done what the message says.`

// names maps each code to its name in JSON output.
var names = map[Code]string{
	OK: "ok", Failed: "failed", Usage: "usage", NotFound: "not_found", Unknown: "unknown",
	Unavailable: "unavailable", Precondition: "precondition", Siblings: "siblings", Denied: "denied",
}

// String returns the name that "-o json" prints.
func (c Code) String() string { return names[c] }
