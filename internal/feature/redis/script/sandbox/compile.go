package sandbox

import (
	"errors"
	"fmt"
	"strings"

	lua "github.com/yuin/gopher-lua"
	"github.com/yuin/gopher-lua/parse"
)

// ProgramName is the name of a script in Lua error messages.
const ProgramName = "user_script"

// A Program is compiled source. Several machines may run it at once.
type Program struct {
	code *lua.FunctionProto
	size int
}

// These constants estimate a compiled program's memory usage, per function and per byte of source.
const (
	functionBytes      = 20 << 10
	bytesPerSourceByte = 8
)

// Size returns an estimate of the program's memory, in bytes.
func (p *Program) Size() int { return p.size }

// Compile turns source into a program. The caller bounds the length of the source.
func Compile(source string) (program *Program, err error) {
	defer func() {
		// The source comes from a client, so a panic in the compiler must not crash the process.
		if raised := recover(); raised != nil {
			err = fmt.Errorf("%s: %v", ProgramName, raised)
		}
	}()
	statements, err := parse.Parse(strings.NewReader(source), ProgramName)
	if err != nil {
		return nil, syntaxError(err, source)
	}
	r := rewriter{constants: map[string]bool{}}
	if statements = r.block(statements); r.err != nil {
		return nil, r.err
	}
	code, err := lua.Compile(statements, ProgramName)
	if err != nil {
		return nil, err
	}
	return &Program{code, (1+r.functions)*functionBytes + len(source)*bytesPerSourceByte}, nil
}

// syntaxError rewrites a parser error in the wording of standard Lua.
func syntaxError(err error, source string) error {
	e, ok := errors.AsType[*parse.Error](err)
	if !ok {
		return err
	}
	line, token := e.Pos.Line, e.Token
	if line == parse.EOF {
		line, token = 1+strings.Count(source, "\n"), "<eof>"
	}
	return fmt.Errorf("%s:%d: %s near '%.80s'", ProgramName, line, e.Message, token)
}
