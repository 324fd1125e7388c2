package sandbox

import (
	"fmt"
	"slices"

	lua "github.com/yuin/gopher-lua"
	"github.com/yuin/gopher-lua/ast"
)

// at copies the source line numbers of origin to node, and returns node.
func at[N ast.PositionHolder](origin ast.PositionHolder, node N) N {
	node.SetLine(origin.Line())
	node.SetLastLine(origin.LastLine())
	return node
}

func variable(origin ast.PositionHolder, name string) ast.Expr {
	return at(origin, &ast.IdentExpr{Value: name})
}

// single makes an expression yield exactly one value, as parentheses do.
func single(e ast.Expr) {
	switch e := e.(type) {
	case *ast.FuncCallExpr:
		e.AdjustRet = true
	case *ast.Comma3Expr:
		e.AdjustRet = true
	}
}

func hookCall(origin ast.PositionHolder, hook string, args ...ast.Expr) ast.Expr {
	for _, arg := range args {
		single(arg)
	}
	return at(origin, &ast.FuncCallExpr{Func: variable(origin, hook), Args: args, AdjustRet: true})
}

func hookStatement(origin ast.PositionHolder, hook string, args ...ast.Expr) ast.Stmt {
	return at(origin, &ast.FuncCallStmt{Expr: hookCall(origin, hook, args...)})
}

// mayBeFarIndex reports whether the key expression could evaluate to a large array index (see
// farIndex).
func mayBeFarIndex(key ast.Expr) bool {
	switch key := key.(type) {
	case *ast.StringExpr:
		return false
	case *ast.NumberExpr:
		f, _ := ToNumber(lua.LString(key.Value))
		return farIndex(lua.LNumber(f))
	}
	return true
}

// chain returns the operands of a .. b .. c.
func chain(e ast.Expr) (operands []ast.Expr) {
	for {
		link, ok := e.(*ast.StringConcatOpExpr)
		if !ok {
			return append(operands, e)
		}
		operands, e = append(operands, link.Lhs), link.Rhs
	}
}

// definedName returns the expression that "function a.b()" or "function a:b()" assigns to. For the
// second form, it also adds the implicit "self" parameter to the function.
func definedName(s *ast.FuncDefStmt) ast.Expr {
	if s.Name.Func != nil {
		return s.Name.Func
	}
	s.Func.ParList.Names = slices.Insert(s.Func.ParList.Names, 0, "self")
	return &ast.AttrGetExpr{Object: s.Name.Receiver, Key: at(s, &ast.StringExpr{Value: s.Name.Method})}
}

func assignOne(target, source ast.Expr) ast.Stmt {
	if field, ok := target.(*ast.AttrGetExpr); ok {
		return hookStatement(target, hookAssign, field.Object, field.Key, source)
	}
	return at(target, &ast.AssignStmt{Lhs: []ast.Expr{target}, Rhs: []ast.Expr{source}})
}

// assignment rewrites a Lua assignment so that it first evaluates all operands into temporaries,
// and then assigns to each target separately:
//
//	t[k], x = f()   becomes   do local a, b, c, d = t, k, f(); x = d; (assign)(a, b, c) end
//
// An assignment to a single variable is rewritten too, because gopher-lua compiles p = f(p) wrongly
// if p is the last parameter of a function.
func assignment(targets, sources []ast.Expr) ast.Stmt {
	origin := targets[0]
	if _, isField := origin.(*ast.AttrGetExpr); isField && len(targets) == 1 && len(sources) == 1 {
		return assignOne(origin, sources[0])
	}
	locals := at(origin, &ast.LocalAssignStmt{})
	newLocal := func() ast.Expr {
		name := fmt.Sprintf("(%d)", len(locals.Names))
		locals.Names = append(locals.Names, name)
		return variable(origin, name)
	}
	for _, target := range targets {
		if field, ok := target.(*ast.AttrGetExpr); ok {
			locals.Exprs = append(locals.Exprs, field.Object, field.Key)
			field.Object = newLocal()
			field.Key = newLocal()
		}
	}
	locals.Exprs = append(locals.Exprs, sources...)
	steps := []ast.Stmt{locals}
	for _, target := range targets {
		steps = append(steps, assignOne(target, newLocal()))
	}
	slices.Reverse(steps[1:])
	return at(origin, &ast.DoBlockStmt{Stmts: steps})
}

// isMiscompiled reports whether a gopher-lua bug would drop elements of a table constructor at
// field i. The last parameter is the number of array elements before that field. Gopher-lua stores
// array elements in batches. It miscounts them after 511 batches, and when a full batch is followed
// by a keyed field or a multi-value expression.
func isMiscompiled(table *ast.TableExpr, i, elements int) bool {
	if elements == 0 || elements%lua.FieldsPerFlush != 0 {
		return false
	}
	varying := false
	switch e := table.Fields[i].Value.(type) {
	case *ast.FuncCallExpr:
		varying = !e.AdjustRet
	case *ast.Comma3Expr:
		varying = !e.AdjustRet
	}
	endsWithVarying := varying && i == len(table.Fields)-1
	return endsWithVarying || table.Fields[i].Key != nil || elements >= 511*lua.FieldsPerFlush
}
