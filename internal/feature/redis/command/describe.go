package command

import (
	"slices"

	"github.com/ringd/ringd/internal/format/resp"
)

// Describe answers COMMAND and its subcommands.
func Describe(args []string) resp.Reply {
	if len(args) == 1 {
		return arrayOf(rows, (*Spec).info)
	}
	subcommand, rest := lower(args[1]), args[2:]
	switch subcommand {
	case "info":
		if len(rest) == 0 {
			return arrayOf(rows, (*Spec).info)
		}
		if len(rest) > describedMax {
			return errReplySize.Reply()
		}
		return arrayOf(rest, func(name string) resp.Reply { return Named(name).info() })
	case "docs":
		// Reply with an error, which makes redis-cli fall back on its built-in help. An empty reply would
		// leave it without any help.
		return resp.Error("ERR unknown subcommand 'DOCS': ringd does not include the manual of Redis")
	case "list":
		return listCommands(rest)
	case "count":
		if len(rest) == 0 {
			return resp.Integer(len(rows))
		}
	case "getkeys", "getkeysandflags":
		if len(rest) > 0 {
			return describeKeys(rest, subcommand == "getkeysandflags")
		}
	case "help":
		if len(rest) == 0 {
			return arrayOf(commandHelp, resp.Status)
		}
	default:
		return UnknownSubcommand(args)
	}
	return WrongArity("command|" + subcommand)
}

// describedMax is the maximum number of command names in a COMMAND INFO request. It is needed
// because the reply is about a hundred times as large as the request.
const describedMax = 1024

var commandHelp = []string{
	"COMMAND [INFO [name ...]]",
	"COMMAND COUNT",
	"COMMAND LIST [FILTERBY ACLCAT category | PATTERN pattern]",
	"COMMAND GETKEYS | GETKEYSANDFLAGS name [argument ...]",
}

// info returns the COMMAND INFO reply for the command, or null if r is nil. The reply's lists of
// tips, key specifications and subcommands are empty.
func (r *Spec) info() resp.Reply {
	if r == nil {
		return resp.Null()
	}
	return resp.Array(
		resp.Bulk(r.Name), resp.Integer(r.Arity), statusSet(r.flagNames()...),
		resp.Integer(r.First), resp.Integer(r.Last), resp.Integer(r.Step),
		statusSet(r.categories()...), resp.Set(), resp.Set(), resp.Set(),
	)
}

func statusSet(texts ...string) resp.Reply { return resp.Set(arrayOf(texts, resp.Status).Elements...) }

func (r *Spec) flagNames() (names []string) {
	switch {
	case r.Rights&WriteRight != 0:
		names = append(names, "write")
	case r.Place != Connection && !r.Is(Write):
		names = append(names, "readonly")
	case r.Is(BeforeLogin):
		names = append(names, "no_auth")
	}
	if r.counter > 0 || r.finder == afterStreams {
		names = append(names, "movablekeys")
	}
	return names
}

// familyCategories maps each command family (Spec.Family) to its Redis ACL category.
var familyCategories = map[string]string{
	"strings": "@string", "hashes": "@hash", "sets": "@set", "lists": "@list", "sorted sets": "@sortedset",
	"bits": "@bitmap", "streams": "@stream",
	"keys": "@keyspace", "expiry": "@keyspace", "whole databases": "@keyspace", "transactions": "@transaction",
	"scripts": "@scripting", "pub/sub": "@pubsub", "connections": "@connection",
}

func (r *Spec) categories() (names []string) {
	switch {
	case r.Rights&WriteRight != 0:
		names = append(names, "@write")
	case r.Place != Connection && !r.Is(Scripted):
		names = append(names, "@read")
	}
	if category, ok := familyCategories[r.Family]; ok {
		names = append(names, category)
	}
	return names
}

func listCommands(options []string) resp.Reply {
	filter, wanted := "pattern", "*"
	if len(options) > 0 {
		if len(options) != 3 || lower(options[0]) != "filterby" {
			return ErrSyntax.Reply()
		}
		filter, wanted = lower(options[1]), lower(options[2])
	}
	if filter != "pattern" && filter != "aclcat" && filter != "module" {
		return ErrSyntax.Reply()
	}
	var names []string
	scan, category := ScanArgs{Pattern: wanted}, "@"+wanted
	for _, row := range rows {
		matchesPattern := filter == "pattern" && scan.Matches(row.Name)
		matchesCategory := filter == "aclcat" && slices.Contains(row.categories(), category)
		if matchesPattern || matchesCategory {
			names = append(names, row.Name)
		}
	}
	if scan.Err() != nil {
		return ErrPattern.Reply()
	}
	return resp.Bulks(names)
}

func describeKeys(args []string, withFlags bool) resp.Reply {
	row := Named(args[0])
	switch {
	case row == nil:
		return resp.Error("ERR Invalid command specified")
	case row.KeyPositions == KeyPositions{}:
		return resp.Error("ERR The command has no key arguments")
	case !row.Takes(len(args)):
		return resp.Error("ERR Invalid number of arguments specified for command")
	}
	keys := row.Keys(args)
	switch {
	case len(keys) == 0 && !row.Is(Scripted):
		return resp.Error("ERR Invalid arguments specified for command")
	case !withFlags:
		return resp.Bulks(keys)
	}
	flags := statusSet("RO", "access")
	if row.Is(Write) {
		flags = statusSet("RW", "access", "update")
	}
	return arrayOf(keys, func(key string) resp.Reply { return resp.Array(resp.Bulk(key), flags) })
}
