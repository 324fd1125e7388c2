package script

import (
	"cmp"
	"context"
	"slices"
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/ringd/ringd/internal/feature/redis/script/sandbox"
	"github.com/ringd/ringd/internal/format/resp"
)

// replyDepthMax limits the nesting depth of a script's result, which could be a cyclic table. It is
// less than resp.DepthMax, because EXEC wraps the result in another array.
const replyDepthMax = 200

// tagged returns the Lua table {[tag] = v}. Redis uses such tables for reply types that Lua lacks,
// such as {err = "..."}.
func tagged(c sandbox.Call, tag string, v lua.LValue) *lua.LTable {
	c.Allocate(sandbox.TableBytes)
	table := c.CreateTable(0, 1)
	table.RawSetString(tag, v)
	return table
}

// toLua converts a command's reply to a Lua value.
func (r *scriptState) toLua(c sandbox.Call, reply resp.Reply) lua.LValue {
	reply = reply.In(r.version)
	c.Allocate(len(reply.Text) + len(reply.Elements)*sandbox.EntryBytes)
	switch reply.Kind {
	case resp.KindNull, resp.KindNullArray:
		if r.version == resp.Version2 {
			return lua.LFalse
		}
		return lua.LNil
	case resp.KindStatus:
		return tagged(c, "ok", lua.LString(reply.Text))
	case resp.KindError:
		return tagged(c, "err", lua.LString(reply.Text))
	case resp.KindInteger:
		return lua.LNumber(reply.Integer)
	case resp.KindDouble:
		return tagged(c, "double", lua.LNumber(reply.Double))
	case resp.KindArray:
		table := c.CreateTable(len(reply.Elements), 0)
		for i, element := range reply.Elements {
			table.RawSetInt(i+1, r.toLua(c, element))
		}
		return table
	case resp.KindSet:
		table := c.CreateTable(0, len(reply.Elements))
		for _, element := range reply.Elements {
			table.RawSet(r.toLua(c, element), lua.LTrue)
		}
		return tagged(c, "set", table)
	case resp.KindMap:
		table := c.CreateTable(0, len(reply.Elements)/2)
		for pair := range slices.Chunk(reply.Elements, 2) {
			table.RawSet(r.toLua(c, pair[0]), r.toLua(c, pair[1]))
		}
		return tagged(c, "map", table)
	default:
		// Clone, so that a substring does not pin a larger value in memory.
		return lua.LString(strings.Clone(reply.Text))
	}
}

// toReply converts v, a Lua value returned by the script, to a Redis reply.
func (r *scriptState) toReply(ctx context.Context, v lua.LValue, depth int) (resp.Reply, error) {
	if depth > replyDepthMax {
		return resp.Error("ERR reached lua stack limit"), nil
	}
	reply, elements := r.outline(v)
	if err := cmp.Or(context.Cause(ctx), r.keep(len(reply.Text)+len(elements)*resp.ReplyOverhead)); err != nil {
		return resp.Reply{}, err
	}
	reply.Elements = slices.Grow(reply.Elements, len(elements))
	for _, element := range elements {
		converted, err := r.toReply(ctx, element, depth+1)
		if err != nil {
			return resp.Reply{}, err
		}
		reply.Elements = append(reply.Elements, converted)
	}
	return reply, nil
}

// outline converts the top level of v to a reply. It also returns the Lua values that the caller
// must convert into the reply's elements.
func (r *scriptState) outline(v lua.LValue) (resp.Reply, []lua.LValue) {
	switch v := v.(type) {
	case lua.LString:
		return resp.Bulk(string(v)), nil
	case lua.LNumber:
		return resp.Integer(sandbox.Truncate(float64(v))), nil
	case lua.LBool:
		if r.version == resp.Version3 {
			return resp.Boolean(bool(v)), nil
		}
		if v {
			return resp.Integer(1), nil
		}
	case *lua.LTable:
		if reply, ok := taggedScalar(v); ok {
			return reply, nil
		}
		return aggregate(v)
	}
	return resp.Null(), nil
}

func taggedScalar(table *lua.LTable) (reply resp.Reply, ok bool) {
	if text, ok := table.RawGetString("err").(lua.LString); ok {
		return resp.Error(strings.TrimRight(string(text), "\r\n")), true
	}
	if text, ok := table.RawGetString("ok").(lua.LString); ok {
		return resp.Status(string(text)), true
	}
	if f, ok := table.RawGetString("double").(lua.LNumber); ok {
		return resp.Double(float64(f)), true
	}
	if digits, ok := table.RawGetString("big_number").(lua.LString); ok {
		return resp.Reply{Kind: resp.KindBigNumber, Text: string(digits)}, true
	}
	if verbatim, ok := table.RawGetString("verbatim_string").(*lua.LTable); ok {
		format, hasFormat := verbatim.RawGetString("format").(lua.LString)
		text, hasText := verbatim.RawGetString("string").(lua.LString)
		return resp.Reply{
			Kind: resp.KindVerbatim,
			Text: string((format + "   ")[:3] + ":" + text),
		}, hasFormat && hasText
	}
	return resp.Reply{}, false
}

func aggregate(table *lua.LTable) (reply resp.Reply, elements []lua.LValue) {
	if content, ok := table.RawGetString("map").(*lua.LTable); ok {
		for key, v := range sandbox.Entries(content) {
			elements = append(elements, key, v)
		}
		return resp.Map(), elements
	}
	if content, ok := table.RawGetString("set").(*lua.LTable); ok {
		for key := range sandbox.Entries(content) {
			elements = append(elements, key)
		}
		return resp.Set(), elements
	}
	for i := 1; table.RawGetInt(i) != lua.LNil; i++ {
		elements = append(elements, table.RawGetInt(i))
	}
	return resp.Array(), elements
}
