package sandbox

import (
	"fmt"
	"slices"
	"strconv"

	lua "github.com/yuin/gopher-lua"
	"github.com/yuin/gopher-lua/ast"
)

const (
	// syntaxDepthMax bounds the recursion of the compiler. Each elseif, and each operator of a chain, is one level.
	syntaxDepthMax = 500
	// compileStepsMax limits compile time, measured in comparisons of constants. The compiler does a
	// linear search of all constants each time one is used.
	compileStepsMax = 1 << 25
	// functionsMax limits the number of functions in a program, and thus its compiled size.
	functionsMax = 500
)

// A rewriter changes a syntax tree so that the program calls a hook whenever it allocates memory,
// writes to a table, or may read a large integer key.
type rewriter struct {
	depth     int
	constants map[string]bool
	steps     int
	functions int
	err       error
}

// enter increments the nesting depth, and reports whether the program is still within the compile
// limits. The caller must defer r.leave().
func (r *rewriter) enter(node ast.PositionHolder) bool {
	r.depth++
	switch {
	case r.depth > syntaxDepthMax:
		r.fail(node, "chunk has too many syntax levels")
	case r.steps > compileStepsMax:
		r.fail(node, "chunk has too many constants")
	}
	return r.err == nil
}

func (r *rewriter) leave() { r.depth-- }

func (r *rewriter) fail(node ast.PositionHolder, problem string) {
	if r.err == nil {
		r.err = fmt.Errorf("%s:%d: %s", ProgramName, node.Line(), problem)
	}
}

func (r *rewriter) constant(text string) {
	r.constants[text] = true
	r.steps += len(r.constants)
}

func (r *rewriter) block(statements []ast.Stmt) (rewritten []ast.Stmt) {
	for _, statement := range statements {
		rewritten = append(rewritten, r.statement(statement)...)
	}
	return rewritten
}

func (r *rewriter) statement(statement ast.Stmt) []ast.Stmt {
	defer r.leave()
	if !r.enter(statement) {
		return nil
	}
	switch s := statement.(type) {
	case *ast.AssignStmt:
		statement = assignment(r.targets(s.Lhs), r.expressions(s.Rhs))
	case *ast.FuncDefStmt:
		return r.statement(at(s, &ast.AssignStmt{Lhs: []ast.Expr{at(s, definedName(s))}, Rhs: []ast.Expr{s.Func}}))
	case *ast.LocalAssignStmt:
		return r.local(s)
	case *ast.FuncCallStmt:
		s.Expr = r.expression(s.Expr)
	case *ast.ReturnStmt:
		r.expressions(s.Exprs)
	case *ast.DoBlockStmt:
		s.Stmts = r.block(s.Stmts)
	case *ast.IfStmt:
		s.Condition = r.expression(s.Condition)
		s.Then = r.block(s.Then)
		s.Else = r.block(s.Else)
	case *ast.GotoStmt, *ast.LabelStmt:
		r.fail(s, "Lua 5.1 has no goto")
	default:
		r.loop(s)
	}
	return []ast.Stmt{statement}
}

func (r *rewriter) local(s *ast.LocalAssignStmt) []ast.Stmt {
	// A new closure is normally wrapped in a hook call that counts its memory. That would keep
	// "local function f" from referring to itself, so call the hook in a separate statement. In the
	// syntax tree, only a non-zero LastLine distinguishes this form from "local f = function".
	if len(s.Exprs) == 1 && s.LastLine() != 0 {
		if function, ok := s.Exprs[0].(*ast.FunctionExpr); ok {
			r.function(function)
			return []ast.Stmt{s, hookStatement(s, hookMade, variable(s, s.Names[0]))}
		}
	}
	r.expressions(s.Exprs)
	return []ast.Stmt{s}
}

func (r *rewriter) function(f *ast.FunctionExpr) {
	r.functions++
	if r.functions > functionsMax {
		r.fail(f, "chunk has too many functions")
	}
	f.Stmts = r.block(f.Stmts)
	if f.ParList.HasVargs { // each call of a vararg function may allocate Lua's implicit "arg" table
		f.Stmts = slices.Insert(f.Stmts, 0,
			hookStatement(f, hookMade, variable(f, "arg"), at(f, &ast.NumberExpr{Value: "1"})))
	}
}

// expressions rewrites a list in place, and returns it.
func (r *rewriter) expressions(list []ast.Expr) []ast.Expr {
	for i, e := range list {
		list[i] = r.expression(e)
	}
	return list
}

// targets rewrites the left side of an assignment in place, and returns it. Table fields are not
// replaced by hook calls, so they remain assignable.
func (r *rewriter) targets(list []ast.Expr) []ast.Expr {
	for _, target := range list {
		r.expression(target)
	}
	return list
}

func (r *rewriter) expression(expression ast.Expr) ast.Expr {
	if expression == nil {
		return nil
	}
	defer r.leave()
	if !r.enter(expression) {
		return expression
	}
	switch e := expression.(type) {
	case *ast.StringConcatOpExpr:
		return hookCall(e, hookConcat, r.expressions(chain(e))...)
	case *ast.TableExpr:
		return r.constructor(e)
	case *ast.FunctionExpr:
		r.function(e)
		return hookCall(e, hookMade, e)
	case *ast.NumberExpr:
		r.number(e)
	case *ast.StringExpr:
		r.constant(e.Value)
	case *ast.IdentExpr:
		r.constant(e.Value)
	case *ast.FuncCallExpr:
		r.constant(e.Method)
		e.Func = r.expression(e.Func)
		e.Receiver = r.expression(e.Receiver)
		e.Args = r.expressions(e.Args)
	case *ast.AttrGetExpr:
		e.Object = r.expression(e.Object)
		e.Key = r.expression(e.Key)
		if mayBeFarIndex(e.Key) {
			return hookCall(e, hookIndex, e.Object, e.Key)
		}
	case *ast.LogicalOpExpr:
		e.Lhs = r.expression(e.Lhs)
		e.Rhs = r.expression(e.Rhs)
	case *ast.RelationalOpExpr:
		e.Lhs = r.expression(e.Lhs)
		e.Rhs = r.expression(e.Rhs)
	case *ast.ArithmeticOpExpr:
		e.Lhs = r.expression(e.Lhs)
		e.Rhs = r.expression(e.Rhs)
	case *ast.UnaryMinusOpExpr:
		e.Expr = r.expression(e.Expr)
	case *ast.UnaryNotOpExpr:
		e.Expr = r.expression(e.Expr)
	case *ast.UnaryLenOpExpr:
		e.Expr = r.expression(e.Expr)
	}
	return expression
}

// number normalizes a numeric literal, so that gopher-lua parses it as standard Lua does. Otherwise
// gopher-lua would read 010 as 8, and 1e999 as NaN.
func (r *rewriter) number(e *ast.NumberExpr) {
	r.constant(e.Value)
	f, ok := ToNumber(lua.LString(e.Value))
	if !ok {
		r.fail(e, "malformed number")
	}
	e.Value = strconv.FormatFloat(f, 'e', -1, 64)
}

func (r *rewriter) constructor(e *ast.TableExpr) ast.Expr {
	if len(e.Fields) == 0 {
		return hookCall(e, hookTable)
	}
	keyed := 0
	for i, field := range e.Fields {
		if isMiscompiled(e, i, i-keyed) {
			r.fail(e, "table constructor too complex: assign its last fields separately")
		}
		field.Key = r.expression(field.Key)
		field.Value = r.expression(field.Value)
		if field.Key == nil {
			continue
		}
		keyed++
		single(field.Value)
		if mayBeFarIndex(field.Key) {
			field.Key = hookCall(e, hookKey, field.Key)
		}
	}
	return hookCall(e, hookMade, e, at(e, &ast.NumberExpr{Value: strconv.Itoa(keyed)}))
}
