package sandbox

import "github.com/yuin/gopher-lua/ast"

// loop rewrites a statement if it is a loop. Most of these rewrites work around bugs in gopher-lua's compiler.
func (r *rewriter) loop(statement ast.Stmt) {
	switch s := statement.(type) {
	case *ast.WhileStmt:
		// Wrap the condition in a call, so that the loop does not start with a jump instruction, which
		// gopher-lua miscompiles. See rewriter.body.
		s.Condition = hookCall(s, hookValues, r.expression(s.Condition))
		s.Stmts = r.body(s, s.Stmts)
	case *ast.RepeatStmt:
		s.Condition = r.expression(s.Condition)
		s.Stmts = r.body(s, s.Stmts)
	case *ast.GenericForStmt:
		// gopher-lua sets up the loop's three control values correctly only if they come from a single
		// call.
		values := at(s, &ast.FuncCallExpr{Func: variable(s, hookValues), Args: r.expressions(s.Exprs)})
		s.Exprs = []ast.Expr{values}
		s.Stmts = r.body(s, s.Stmts)
	case *ast.NumberForStmt:
		s.Init = r.bound(s.Init, "initial value")
		s.Limit = r.bound(s.Limit, "limit")
		s.Step = r.bound(s.Step, "step")
		s.Stmts = r.body(s, s.Stmts)
	}
}

func (r *rewriter) bound(e ast.Expr, role string) ast.Expr {
	if e == nil {
		return nil
	}
	return hookCall(e, hookBound, r.expression(e), at(e, &ast.StringExpr{Value: role}))
}

// body rewrites the statements of a loop body, and prepends a dummy local variable.
//
// The dummy variable works around two bugs in gopher-lua's compiler. First, a backward jump is
// miscompiled if its target is another jump, so a loop body must not start with one. Second,
// "break" closes the upvalues of inner blocks only if a variable of the loop body itself is
// captured. So if the body creates closures, the dummy is a function that captures itself.
func (r *rewriter) body(loop ast.Stmt, statements []ast.Stmt) []ast.Stmt {
	const name = "(loop)"
	first := at(loop, &ast.LocalAssignStmt{Names: []string{name}})
	before := r.functions
	if statements = r.block(statements); r.functions > before {
		itself := at(loop, &ast.ReturnStmt{Exprs: []ast.Expr{variable(loop, name)}})
		function := at(loop, &ast.FunctionExpr{ParList: &ast.ParList{}, Stmts: []ast.Stmt{itself}})
		r.function(function)
		first.Exprs = []ast.Expr{function}
	}
	return append([]ast.Stmt{first}, statements...)
}
