package main

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
)

// The rules, as they are reported.
const (
	hiddenStatement = "the condition does not test this statement: give it a line of its own"
	hiddenRange     = "this range clause assigns to a field or an element: use a variable"
	mixedOperators  = "put && in parentheses where it meets ||"
)

// A finding is a place that breaks a rule.
type finding struct {
	at   token.Pos
	rule string
}

func findings(file *ast.File) (found []finding) {
	for node := range ast.Preorder(file) {
		first, conditions := head(node)
		if first != nil && !setsTested(first, conditions) {
			found = append(found, finding{first.Pos(), hiddenStatement})
		}

		switch n := node.(type) {
		case *ast.RangeStmt:
			if !isVariable(n.Key) || !isVariable(n.Value) {
				found = append(found, finding{n.Pos(), hiddenRange})
			}
		case *ast.BinaryExpr:
			if n.Op == token.LOR && (isAnd(n.X) || isAnd(n.Y)) {
				found = append(found, finding{n.OpPos, mixedOperators})
			}
		}
	}

	return found
}

// head returns the statement in the head of an if or switch, and all conditions that follow it.
func head(node ast.Node) (first ast.Stmt, conditions []ast.Node) {
	switch n := node.(type) {
	case *ast.IfStmt:
		for branch := n; branch != nil; branch, _ = branch.Else.(*ast.IfStmt) {
			conditions = append(conditions, branch.Cond)
		}
		return n.Init, conditions

	case *ast.SwitchStmt:
		if n.Tag != nil {
			conditions = append(conditions, n.Tag)
		}
		for _, clause := range n.Body.List {
			for _, value := range clause.(*ast.CaseClause).List {
				conditions = append(conditions, value)
			}
		}
		return n.Init, conditions

	case *ast.TypeSwitchStmt:
		return n.Init, []ast.Node{n.Assign}
	}

	return nil, nil
}

// setsTested reports whether a statement assigns to something that one of the conditions reads.
func setsTested(statement ast.Stmt, conditions []ast.Node) bool {
	assignment, is := statement.(*ast.AssignStmt)
	if !is {
		return false
	}

	var targets []string
	for _, target := range assignment.Lhs {
		targets = append(targets, types.ExprString(target))
	}

	for _, condition := range conditions {
		for node := range ast.Preorder(condition) {
			if e, is := node.(ast.Expr); is && slices.Contains(targets, types.ExprString(e)) {
				return true
			}
		}
	}
	return false
}

// isVariable reports whether an operand of a range clause is a plain name, or absent.
func isVariable(e ast.Expr) bool {
	_, is := e.(*ast.Ident)
	return is || e == nil
}

func isAnd(e ast.Expr) bool {
	binary, is := e.(*ast.BinaryExpr)
	return is && binary.Op == token.LAND
}
