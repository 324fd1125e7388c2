package command

import (
	"slices"

	"github.com/ringd/ringd/internal/format/resp"
)

// A Spec describes one Redis command. It is a row of the command table.
type Spec struct {
	// Name is in lower case. A command with subcommands, such as CLIENT, has a single Spec.
	Name string
	// Arity is the number of arguments, including the command name. An arity of -n means at least n.
	Arity int
	// Family is the heading under which the manual lists the command.
	Family string
	// Place is the component that executes the command.
	Place ExecutorKind
	// Flags holds the command's boolean properties.
	Flags Flags
	// Rights are the permissions required to run the command. Commands called by a script are checked
	// individually as well.
	Rights Rights
	KeyPositions

	function    commandFunc
	wait        func(*call) BlockingRequest // nil unless the command blocks
	subcommands subcommands
}

// KeyPositions say which arguments are keys.
type KeyPositions struct {
	// First, Last and Step give the keys at fixed positions, as COMMAND does. They are 0 if there
	// are none. A Last of -1 is the last argument.
	First, Last, Step int

	counter int // index of the numkeys argument, which is followed by that many keys, or 0
	// finder is set for commands whose keys are located neither by fixed indexes nor by a numkeys
	// argument.
	finder keyFinder
}

// keyFinder is a way to find the keys of a request.
type keyFinder uint8

const (
	afterSubcommand keyFinder = iota + 1
	afterStreams              // the first half of the arguments after the word STREAMS
)

// ExecutorKind is the part of ringd that serves a command.
type ExecutorKind uint8

// The components that execute commands.
const (
	Data       ExecutorKind = iota // run by an Execution, on the keys that the command names
	Listing                        // run by package store, on all keys of a database, like KEYS
	Connection                     // run by the front end, which holds the client's connection
)

// Flags are properties of a command.
type Flags uint8

// The command flags.
const (
	Write           Flags = 1 << iota // the command may modify keys
	Scripted                          // the command runs a script
	BeforeLogin                       // the command is allowed before authentication
	WhileSubscribed                   // the command is allowed on a RESP2 connection that has subscriptions
	Container                         // the command's first argument is a subcommand
)

// Rights is a set of permissions on a database or a pub/sub channel.
type Rights uint8

// The permissions that a command can require.
const (
	ReadRight Rights = 1 << iota
	WriteRight
	ListRight
	ScriptRight
	PublishRight
	SubscribeRight
)

// Is reports whether the command has one of the flags.
func (r *Spec) Is(flags Flags) bool { return r.Flags&flags != 0 }

// FullName returns the command's name as it appears in error messages, such as "get" or
// "client|list".
func (r *Spec) FullName(args []string) string {
	if r.Is(Container) && len(args) > 1 {
		return r.Name + "|" + lower(excerpt(args[1], nameBytesMax))
	}
	return r.Name
}

// Executable reports whether an [Execution] can run the command. That is true of all commands whose
// Place is Data, and of a few others.
func (r *Spec) Executable() bool { return r.function != nil }

// Takes reports whether count is a valid number of arguments for the command. The count includes
// the command name.
func (r *Spec) Takes(count int) bool { return fits(r.Arity, count) }

func fits(arity, count int) bool { return count == arity || (arity < 0 && count >= -arity) }

// Keys returns the key arguments of a request. The result may contain duplicates and may alias
// args. Scripts, COPY and MOVE can access other keys as well. If the numkeys argument is invalid,
// the keys that follow it are omitted.
func (r *Spec) Keys(args []string) []string {
	last := r.Last
	if last < 0 {
		last += len(args)
	}
	var keys []string
	switch {
	case r.finder == afterSubcommand && len(args) > 2:
		keys = args[2:3:3]
	case r.finder == afterStreams:
		keys = keysOfStreamRead(args)
	case r.Step == 1:
		keys = slices.Clip(args[r.First : last+1])
	case r.Step > 1:
		for i := r.First; i <= last; i += r.Step {
			keys = append(keys, args[i])
		}
	}
	if r.counter > 0 {
		rest := args[r.counter+1:]
		if count, _ := resp.ParseInteger(args[r.counter]); 0 < count && count <= int64(len(rest)) {
			keys = append(keys, rest[:count]...)
		}
	}
	return keys
}

// nameBytesMax is more than the length of any command's name.
const nameBytesMax = 32

var rows, rowsByName = indexTable()

func indexTable() (all []*Spec, named map[string]*Spec) {
	named = map[string]*Spec{}
	for _, family := range table {
		for _, row := range family.rows {
			row.Family = family.name
			all, named[row.Name] = append(all, row), row
		}
	}
	return all, named
}

// All returns all supported commands, grouped by family. The caller must not modify them.
func All() []*Spec { return rows }

// Named looks up a command by name, ignoring case. It returns nil if the command is not supported.
func Named(name string) *Spec {
	var buf [nameBytesMax]byte
	return rowsByName[string(appendLower(buf[:0], name[:min(len(name), nameBytesMax)]))]
}

// Find looks up the command that args invokes. If the command is unsupported or has the wrong
// number of arguments, Find returns nil and an error reply.
func Find(args []string) (*Spec, resp.Reply) {
	if len(args) == 0 {
		return nil, resp.Error("ERR empty command")
	}
	row := Named(args[0])
	switch {
	case row == nil:
		if refusal, ok := Unsupported(args[0]); ok {
			return nil, refusal.Reply()
		}
		return nil, errUnknown(args).Reply()
	case !row.Takes(len(args)):
		return nil, WrongArity(row.Name)
	}
	switch isKnown, takes := row.Subcommand(args); {
	case !isKnown:
		return nil, UnknownSubcommand(args)
	case !takes:
		return nil, WrongArity(row.FullName(args))
	}
	return row, resp.Reply{}
}
