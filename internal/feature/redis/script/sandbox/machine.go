package sandbox

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"

	lua "github.com/yuin/gopher-lua"
)

const (
	// framesMax limits the Lua call depth within one protected call (pcall). protectedCallsMax limits
	// how deeply protected calls may nest.
	framesMax         = 2000
	protectedCallsMax = 32
	// resultsMax is the number of values that a function of a library may return, as in Lua.
	resultsMax = 8000
	// registersMax bounds the stack of one protected call to 1 MiB.
	registersMax = 64 << 10
)

// A Host provides memory accounting and randomness to a running program.
type Host interface {
	// Allocate is called before the program allocates memory. An error ends the program.
	Allocate(bytes int) error
	// Random returns the seed for math.random.
	Random() uint64
}

// A Machine is a sandboxed Lua VM that runs one program at a time. Creating one costs far more than
// running a short program, so machines should be reused.
type Machine struct {
	root    *lua.LState // parent of the Lua threads that run programs; executes no code itself
	globals *lua.LTable // exposed through an empty proxy table, which rejects assignments
	frozen  map[*lua.LTable]bool
	idle    []*lua.LState
	null    lua.LValue // cjson.null

	// These fields belong to the running program.
	host    Host
	running []*lua.LState // one for each protected call
	random  *rand.Rand
	json    jsonSettings
	growing concatBuffers
	// unfinishedBytes is the memory allocated by library functions that are still running. It may not
	// be reachable from a Lua stack yet.
	unfinishedBytes int
}

// NewMachine returns a machine with the standard libraries.
func NewMachine() *Machine {
	root := lua.NewState(lua.Options{
		SkipOpenLibs: true, MinimizeStackMemory: true, CallStackSize: framesMax,
		RegistrySize: 256, RegistryGrowStep: 2048, RegistryMaxSize: registersMax,
	})
	m := &Machine{root: root, frozen: map[*lua.LTable]bool{root.G.Global: true}, null: root.NewUserData()}

	m.globals = m.newLibrary(baseFunctions, hooks)
	m.globals.Metatable = m.newLibrary(Functions{"__index": missingGlobal})
	root.G.Global.Metatable = m.newMetatable(m.globals, Functions{"__newindex": refuseChange})
	m.Define("_G", root.G.Global)
	m.Define("_VERSION", lua.LString(lua.LuaVersion))

	root.SetMetatable(lua.LString(""), m.newMetatable(m.AddLibrary("string", stringFunctions), stringArithmetic))
	m.AddLibrary("table", tableFunctions)
	m.AddLibrary("bit", bitFunctions)
	m.AddLibrary("struct", structFunctions)
	m.Define("cjson", m.freeze(m.newJSONLibrary(&m.json)))
	msgpack := m.AddLibrary("cmsgpack", msgpackFunctions)
	msgpack.RawSetString("_NAME", lua.LString("cmsgpack"))
	msgpack.RawSetString("_VERSION", lua.LString("lua-cmsgpack 0.4.0"))
	constants := m.AddLibrary("math", mathFunctions)
	constants.RawSetString("pi", lua.LNumber(math.Pi))
	constants.RawSetString("huge", lua.LNumber(math.Inf(1)))
	return m
}

// Define sets a global variable.
func (m *Machine) Define(name string, v lua.LValue) { m.globals.RawSetString(name, v) }

// AddLibrary defines a global table of functions, which programs can't change, and returns it.
func (m *Machine) AddLibrary(name string, functions Functions) *lua.LTable {
	library := m.newLibrary(functions)
	m.Define(name, library)
	return library
}

// NewTable returns an empty table with capacity for the given numbers of array elements and named fields.
func (m *Machine) NewTable(elements, fields int) *lua.LTable {
	return m.root.CreateTable(elements, fields)
}

func (m *Machine) newLibrary(parts ...Functions) *lua.LTable {
	return m.freeze(m.newFunctions(parts...))
}

func (m *Machine) freeze(table *lua.LTable) *lua.LTable {
	m.frozen[table] = true
	return table
}

func (m *Machine) newFunctions(parts ...Functions) *lua.LTable {
	table := m.root.NewTable()
	for _, functions := range parts {
		for _, name := range slices.Sorted(maps.Keys(functions)) {
			table.RawSetString(name, m.newFunction(name, functions[name]))
		}
	}
	return table
}

func (m *Machine) newMetatable(index *lua.LTable, functions Functions) *lua.LTable {
	metatable := m.newLibrary(functions)
	metatable.RawSetString("__index", index)
	return metatable
}

// newFunction wraps f as a Lua value. The variadic arguments must list the Lua values that f
// references, so that HeldBytes counts them.
func (m *Machine) newFunction(name string, f Function, held ...lua.LValue) *lua.LFunction {
	return m.root.NewClosure(func(state *lua.LState) int {
		ofCallers := m.unfinishedBytes
		results := f(Call{state, m, name})
		m.unfinishedBytes = ofCallers
		return results
	}, held...)
}

// A Failure is an error that a program raised and did not catch.
type Failure struct {
	Value lua.LValue
	Line  int
}

func (f *Failure) Error() string { return describe(f.Value) }

// Run runs a program and returns its first result. The error is a *Failure, the cause of ctx's
// cancellation, or the error with which the host or a function aborted the program.
func (m *Machine) Run(ctx context.Context, program *Program, host Host) (lua.LValue, error) {
	m.host = host
	m.random = nil
	m.json = defaultJSONSettings
	results, err := m.protect(ctx, m.root.NewFunctionFromProto(program.code), nil)
	m.host, m.growing = nil, concatBuffers{}
	if len(results) == 0 {
		return lua.LNil, err
	}
	return results[0], nil
}

// An abortPanic is the panic value that aborts a program. Its type distinguishes it from Lua
// errors, which gopher-lua also raises by panicking.
type abortPanic struct{ err error }

// protect calls f and catches its errors. It runs f on a separate Lua stack, because on an error
// gopher-lua closes all upvalues on the stack. On a shared stack, that would break the closures of
// f's callers, which keep running.
func (m *Machine) protect(ctx context.Context, f lua.LValue, args []lua.LValue) (results []lua.LValue, err error) {
	stack := m.takeStack()
	stack.SetContext(ctx)
	m.running = append(m.running, stack)
	ofCallers := m.unfinishedBytes
	defer func() {
		m.running = slices.Delete(m.running, len(m.running)-1, len(m.running))
		m.unfinishedBytes = ofCallers
		switch raised := recover().(type) {
		case nil:
			stack.SetTop(0)
			m.idle = append(m.idle, stack)
		case abortPanic:
			err = raised.err
		case lua.LValue:
			err = cmp.Or[error](context.Cause(ctx), &Failure{raised, lineAt(stack, 0)})
		default: // a Go panic, for example from a Lua stack overflow
			err = &Failure{Value: lua.LString(fmt.Sprint(raised))}
		}
	}()
	stack.Push(f)
	for _, arg := range args {
		stack.Push(arg)
	}
	stack.Call(len(args), lua.MultRet)
	return Call{LState: stack}.from(1), nil
}

func (m *Machine) takeStack() (stack *lua.LState) {
	if last := len(m.idle) - 1; last >= 0 {
		stack, m.idle = m.idle[last], m.idle[:last]
		return stack
	}
	stack, _ = m.root.NewThread() // no cancel function is needed, because m.root has no context
	stack.Panic = func(s *lua.LState) { panic(s.Get(-1)) }
	return stack
}

// lineAt returns the current source line of the first Lua function on the stack, searching outwards
// from the given level. It returns 0 if there is none.
func lineAt(stack *lua.LState, level int) int {
	for ; level < framesMax; level++ {
		frame, ok := stack.GetStack(level)
		if !ok {
			break
		}
		if _, err := stack.GetInfo("l", frame, lua.LNil); err == nil && frame.CurrentLine > 0 {
			return frame.CurrentLine
		}
	}
	return 0
}
