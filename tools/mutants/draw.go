//go:build linux

package main

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
)

// A mutant is one change of one boolean expression.
type mutant struct {
	ID       int
	File     string
	Line     int
	Function string
	Text     string // the original expression
	Change   change
	Killer   string // the first test that failed; empty for a survivor

	// Only the draw and the overlay need these.
	lastLine   int
	start, end int    // the expression's offsets
	sign       [2]int // the offsets of a comparison's sign, if its boundary moves
	lot        [sha256.Size]byte
}

// A change has a function of package switches, and a description of its effect.
type change struct{ Switch, Becomes string }

var (
	toTrue     = change{"True", "true"}
	toFalse    = change{"False", "false"}
	negation   = change{"Not", "negated"}
	boundaries = map[token.Token]change{
		token.LSS: {"Less", "<="},
		token.LEQ: {"AtMost", "<"},
		token.GTR: {"Greater", ">="},
		token.GEQ: {"AtLeast", ">"},
	}
)

// shuffled returns all mutants of a scope, numbered in a random order. A mutant's lot depends only on its package,
// function and text. So a seed draws nearly the same mutants after the code has changed.
func shuffled(s scope, o options) ([]*mutant, error) {
	var all []*mutant
	for _, file := range slices.Sorted(maps.Keys(s)) {
		found, err := mutantsOf(file, o.errors)
		if err != nil {
			return nil, err
		}
		for _, m := range found {
			if slices.ContainsFunc(s[file], lines{m.Line, m.lastLine}.overlaps) {
				all = append(all, m)
			}
		}
	}
	seen := map[string]int{}
	for _, m := range all {
		key := fmt.Sprintln(o.seed, filepath.Dir(m.File), m.Function, m.Change.Switch, m.Text)
		seen[key]++
		m.lot = sha256.Sum256(fmt.Append(nil, key, seen[key]))
	}
	slices.SortFunc(all, func(a, b *mutant) int { return bytes.Compare(a.lot[:], b.lot[:]) })
	for i, m := range all {
		m.ID = i
	}
	return all, nil
}

var errorCheck = regexp.MustCompile(`(\berr|Err)\w*(\(\))? [!=]= nil`)

// mutantsOf returns the mutants of a file's checks for errors, or those of its other conditions.
func mutantsOf(file string, ofErrors bool) ([]*mutant, error) {
	f := finder{positions: token.NewFileSet()}
	visit := f.visit
	if ofErrors {
		visit = f.visitEquality
	}
	parsed, err := parser.ParseFile(f.positions, file, nil, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	for _, decl := range parsed.Decls {
		if function, ok := decl.(*ast.FuncDecl); ok {
			f.function = function.Name.Name
			ast.Inspect(function, visit)
		}
	}
	return slices.DeleteFunc(f.found, func(m *mutant) bool { return errorCheck.MatchString(m.Text) != ofErrors }), nil
}

// A finder collects the possible mutants of a file.
type finder struct {
	positions *token.FileSet
	function  string
	found     []*mutant
}

func (f *finder) visit(node ast.Node) bool {
	switch node := node.(type) {
	case *ast.GenDecl:
		return node.Tok != token.CONST // a constant can't call a switch
	case *ast.IfStmt:
		f.addConditions(node.Cond)
	case *ast.SwitchStmt:
		if node.Tag != nil {
			break
		}
		for _, clause := range node.Body.List {
			f.addConditions(clause.(*ast.CaseClause).List...)
		}
	case *ast.BinaryExpr:
		f.addBoundary(node)
		f.addOperands(node)
	}
	return true
}

// visitEquality makes the operands of a comparison count as equal, so an error looks like nil. The opposite change
// would only fail healthy calls, which any test notices.
func (f *finder) visitEquality(node ast.Node) bool {
	if e, ok := node.(*ast.BinaryExpr); ok {
		switch e.Op {
		case token.EQL:
			f.add(e, toTrue)
		case token.NEQ:
			f.add(e, toFalse)
		}
	}
	return true
}

func (f *finder) addConditions(conditions ...ast.Expr) {
	for _, condition := range conditions {
		f.add(condition, toFalse)
		f.add(condition, negation)
	}
}

func (f *finder) addBoundary(e *ast.BinaryExpr) {
	boundary, ok := boundaries[e.Op]
	if !ok {
		return
	}
	sign := f.positions.Position(e.OpPos).Offset
	m := f.add(e, boundary)
	m.sign = [2]int{sign, sign + len(e.Op.String())}
}

func (f *finder) addOperands(e *ast.BinaryExpr) {
	for _, operand := range []ast.Expr{e.X, e.Y} {
		if chain, ok := operand.(*ast.BinaryExpr); ok && chain.Op == e.Op {
			continue // its operands are ignored one by one
		}
		switch e.Op {
		case token.LAND:
			f.add(operand, toTrue)
		case token.LOR:
			f.add(operand, toFalse)
		}
	}
}

func (f *finder) add(e ast.Expr, c change) *mutant {
	start := f.positions.Position(e.Pos())
	end := f.positions.Position(e.End())
	m := &mutant{
		File: start.Filename, Function: f.function,
		Line: start.Line, lastLine: end.Line,
		Text: types.ExprString(e), Change: c,
		start: start.Offset, end: end.Offset,
	}
	f.found = append(f.found, m)
	return m
}
