package table

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// randomTest returns a condition that tests a subject somewhere. It is FALSE for the rows of tableOfAnotherWriter.
func randomTest(r *rand.Rand, subject string) string {
	fill := func(inner string, forms ...string) string { return fmt.Sprintf(forms[r.IntN(len(forms))], inner) }
	sql := fill(subject, "%s", "%s", "(%s)", "lower(%s)", "trim(%s || 'x')", "CAST(%s AS STRING)")
	sql = fill(sql, "%s = 'new'", `%s <> "new"`, "'new' < %s", "%s <=> 'new'", "%s IS DISTINCT FROM 'new'",
		"%s NOT IN ('a', 'b')", "%s BETWEEN 'a' AND 'b'", "%s LIKE 'n%%'", "%s ILIKE ANY ('a', 'b')", "%s RLIKE 'n'",
		"%s IS NOT NULL", "startswith(%s, 'n')", "length(%s) > 3", "CASE %s WHEN 'a' THEN id > 0 ELSE false END")
	for range r.IntN(3) {
		sql = fill(sql, "NOT (%s)", "id > 5 OR (%s)", "(%s) AND day <> 'x'", "coalesce(%s, id = 0)", "(%s) IS TRUE",
			"CASE WHEN %s THEN id ELSE 0 END > 0")
	}
	return "id < 0 AND (" + sql + ")"
}

// A test of a literal text must fail in every change and every new rule. The same test of a column or a parameter must
// pass, and scans take all of them.
func TestChangesRefuseTestsOfTexts(t *testing.T) {
	ctx := t.Context()
	table := tableOfAnotherWriter(t, "a", "b")
	noRows := func(func(arrow.RecordBatch, error) bool) {}
	columns := []arrow.Field{
		{Name: "id", Type: arrow.PrimitiveTypes.Int64},
		{Name: "day", Type: arrow.BinaryTypes.String},
	}
	create := func(fields []arrow.Field, properties map[string]string) error {
		created, err := deltaskip.Create(ctx, &storetest.Mem{}, arrow.NewSchema(fields, nil),
			definition.Options{Properties: properties}, deltaskip.Options{})
		if err == nil {
			created.Close()
		}
		return err
	}
	inTx := func(f func(*deltaskip.Tx) error) error { return errorOf(table.Transact(ctx, f)) }
	routes := []struct {
		name   string
		isRule bool // it takes no parameters
		run    func(sql string, args []any) error
	}{
		{"Delete", false, func(sql string, args []any) error {
			return errorOf(table.DeleteWith(ctx, sql, deltaskip.ChangeOptions{Args: args}))
		}},
		{"UpdateExpr", false, func(sql string, args []any) error {
			o := deltaskip.ChangeOptions{Args: args}
			return errorOf(table.UpdateExprWith(ctx, sql, deltaskip.Assign("id = 1"), o))
		}},
		{"SET", false, func(sql string, args []any) error {
			return errorOf(table.UpdateExpr(ctx, "false", deltaskip.Assign("id = if("+sql+", 1, id)", args...)))
		}},
		{"Overwrite", false, func(sql string, args []any) error {
			return errorOf(table.Overwrite(ctx, deltaskip.OverwriteOptions{Where: sql, Args: args}, noRows))
		}},
		{"Tx.Delete", false, func(sql string, args []any) error {
			return inTx(func(tx *deltaskip.Tx) error { return errorOf(tx.Delete(ctx, sql, args...)) })
		}},
		{"Tx.UpdateExpr", false, func(sql string, args []any) error {
			set := deltaskip.Assign("id = 1")
			return inTx(func(tx *deltaskip.Tx) error { return errorOf(tx.UpdateExpr(ctx, sql, set, args...)) })
		}},
		{"AddConstraint", true, func(sql string, _ []any) error {
			return errorOf(tableOfAnotherWriter(t, "a", "b").AddConstraint(ctx, "c", "NOT ("+sql+")"))
		}},
		{"AddColumnWith", true, func(sql string, _ []any) error {
			flag := arrow.Field{Name: "flag", Type: arrow.FixedWidthTypes.Boolean, Nullable: true}
			return errorOf(tableOfAnotherWriter(t, "a", "b").AddColumnWith(ctx, flag, sql))
		}},
		{"a constraint of a new table", true, func(sql string, _ []any) error {
			return create(columns, map[string]string{"delta.constraints.c": sql})
		}},
		{"a generated column", true, func(sql string, _ []any) error {
			rule := arrow.MetadataFrom(map[string]string{"delta.generationExpression": sql})
			flag := arrow.Field{Name: "flag", Type: arrow.FixedWidthTypes.Boolean, Metadata: rule}
			return create(append(slices.Clip(columns), flag), nil)
		}},
	}
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 0))
		route := routes[int(seed)%len(routes)]
		subjects := []string{`"dya"`, `'dya'`, `'day'`, "day", "`day`", "?"}
		subject := subjects[r.IntN(len(subjects))]
		if subject == "?" && route.isRule {
			subject = "day"
		}
		sql := randomTest(r, subject)
		args := slices.Repeat([]any{"day"}, strings.Count(sql, "?"))
		err := route.run(sql, args)
		isText := strings.ContainsAny(subject, `"'`)
		if (err != nil) != isText || isText && !strings.Contains(err.Error(), "is a text") {
			t.Errorf("%s: %s: %v", route.name, sql, err)
		}
		err = inTx(func(tx *deltaskip.Tx) error {
			if _, err := tx.Count(ctx, deltaskip.Query{Where: sql, Args: args}); err != nil || seed%20 != 0 {
				return err
			}
			return errorOf(tx.UpdateExpr(ctx, "id = 1", deltaskip.Assign("day = 'x'")))
		})
		if err != nil {
			t.Errorf("a scan in a transaction: %s: %v", sql, err)
		}
	}
	if n, err := table.Count(ctx, deltaskip.Query{Where: "'all' = 'all'"}); n != 1000 || err != nil {
		t.Errorf("%d rows are left: %v", n, err)
	}
}

func TestAColumnInDoubleQuotesIsUsedByItsRule(t *testing.T) {
	table := tableOfAnotherWriter(t, "delta.constraints.c", `"day" LIKE 'd%'`)
	for _, err := range []error{
		errorOf(table.RenameColumn(t.Context(), "day", "date")),
		errorOf(table.DropColumns(t.Context(), "day")),
	} {
		if err == nil || !strings.Contains(err.Error(), "used by constraint c") {
			t.Errorf("got %v", err)
		}
	}
	_, err := table.UpdateExpr(t.Context(), "id = 1", deltaskip.Assign("day = 'x'"))
	if err == nil || !strings.Contains(err.Error(), "violates") {
		t.Errorf("got %v", err)
	}
}
