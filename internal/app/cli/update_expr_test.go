package cli

import (
	"errors"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/internal/testing/updates"
)

func TestSparksUpdates(t *testing.T) {
	updates.Run(t, "../../..", updates.ByCommand, func(t *testing.T, c updates.Case) error {
		run := func(flag string) (problem string, code int) {
			_, problem, code = atTerminal(t.Context(), nil,
				"update", c.Dir, "--where", c.Where, "--set-expr", c.Set, "--zone", c.Zone, "--verbatim", flag)
			return strings.Join(strings.Fields(problem), " "), code
		}
		warning, tried := run("--dry-run")
		problem, code := run("--yes")
		if tried != code {
			t.Errorf("the dry run has exit code %d, and the real run %d:\n%s\n%s", tried, code, warning, problem)
		}
		if code != exitDone {
			return errors.New(problem)
		}
		return nil
	})
}

func TestUpdateByExpressions(t *testing.T) {
	s := newSandbox(t, map[string]string{
		"a.csv": "id,name,n,note\n1,ann,1,x\n2,bo,2,x\n3,cy,0,x\n", "more.csv": "id,name,n,note\n0,di,5,x\n",
	})
	s.run("append t a.csv --create", exitDone)
	for flags, says := range map[string]string{
		`--set-expr ""`:                                           "expected a name",
		`--set-expr "n = ?"`:                                      "the number of values is 0",
		`--set-expr "n = 1 WHERE id = 1"`:                         "expected a comma",
		`--set-expr "n = 1 --one" --set-expr "note = 'y'"`:        "expected a comma",
		`--set-expr "n = 1" --set-expr "N = 2"`:                   "another assignment sets n",
		`--set-expr "n = 1" --set N=2`:                            "two values",
		`--set-expr "n = 1" --set-null n`:                         "two values",
		`--set-expr "note = string(now())"`:                       "add --zone",
		`--set-expr note=2026-01-31`:                              "is a number",
		`--set-expr note=00501`:                                   "is a number",
		`--set-expr "note = 'name'"`:                              "for the column, write name",
		`--set-expr "n = CASE WHEN 'id' = '1' THEN 1 ELSE n END"`: "for the column, write id",
		`--set-expr 'note = "name"' --verbatim`:                   "ambiguous double quotes",
		`--set n=n+1`:                                             "use --set-expr",
		`--set "note=upper(name)"`:                                "use --set-expr",
		`--set note=name`:                                         "use --set-expr",
	} {
		s.run("update t --yes --where 'id = 9' "+flags, exitUsage, says)
	}
	for _, flag := range []string{"--dry-run", "--yes"} {
		s.run("update t --where true --set-expr 'n = 4 / n' "+flag, exitError, "column n", "DIVIDE_BY_ZERO")
	}
	s.run("update t --where 'id < 3' --set-expr 'n = 4 / n' --dry-run", exitDone, "would update 2 rows")
	s.has("id,name,n,note 1,ann,1,x 2,bo,2,x 3,cy,0,x")

	s.run(`update t --where 'id < 3' --set-expr "n = 4 / n" --set-expr "note = name" --set name=z --yes --json`,
		exitDone, `"rowsUpdated":2`)
	s.has("id,name,n,note 1,z,4,ann 2,z,2,bo 3,cy,0,x")

	addRow := func() string {
		s.run("append t more.csv", exitDone)
		return "y"
	}
	s.answer(&typist{addRow, types("y")}, "update t --where 'id < 2' --set-expr 'SET n = n + 1'", exitDone,
		"Update 1 of 3 rows?", "Nothing was updated", "Update 2 of 4 rows?", "updated 2 rows")
	s.has("id,name,n,note 0,di,6,x 1,z,5,ann 2,z,2,bo 3,cy,0,x")
}

func TestAssignmentsThatAreValidByAccident(t *testing.T) {
	s := newSandbox(t, map[string]string{"a.csv": "id,paid,phone,at\n1,false,x,2026-01-01T00:00:00Z\n"})
	s.run("append t a.csv --create", exitDone)
	for set, says := range map[string]string{
		"at=2026-01-31":                        "the column is a timestamp",
		"phone=+49-30-1234":                    "the column is a string",
		"paid = true AND id = 2":               "put commas",
		"paid = true AND id = 2 AND phone = 3": "put commas",
		"id = NULL AND paid = true":            "put commas",
		"id = 2 AND paid = true":               "put commas",
	} {
		s.run("update t --yes --where true --set-expr '"+set+"'", exitUsage, says, "--verbatim")
	}
	s.has("id,paid,phone,at 1,false,x,2026-01-01T00:00:00Z")

	s.run("update t --yes --where true --set-expr 'paid = NOT paid AND id = 1, at = timestamp_seconds(1)'", exitDone)
	s.has("id,paid,phone,at 1,true,x,1970-01-01T00:00:01Z")
	s.run("update t --yes --where true --set-expr 'paid = true AND id = 2, at = 2' --verbatim", exitDone)
	s.has("id,paid,phone,at 1,false,x,1970-01-01T00:00:02Z")
}

func TestOverviewDescribesUpdate(t *testing.T) {
	newSandbox(t, nil).run("--help", exitDone, "Set columns to values or SQL expressions")
}
