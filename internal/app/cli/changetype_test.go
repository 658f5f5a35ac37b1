package cli

import (
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/app/cli/base"
)

// FuzzColumnAndType checks that the value of --change-type is cut after the column, whatever its name contains, and
// that the name has no effect on the type.
func FuzzColumnAndType(f *testing.F) {
	f.Add("id", "bigint")
	f.Add("an id` int", "decimal(9, 2)")
	f.Add("a.b\n", "struct<`x y`: array<int>>")
	f.Add("char", "string")
	f.Add("zip", "varchar(3)")
	f.Add("zip", "int not null")
	f.Add("zip", "int, n int")
	f.Add("zip", "")
	f.Fuzz(func(t *testing.T, name, ddl string) {
		const flag = "--change-type"
		_, want, wantErr := base.ColumnAndType(flag, "c "+ddl)
		path := "parent.`" + strings.ReplaceAll(name, "`", "``") + "`"
		column, got, err := base.ColumnAndType(flag, " "+path+"\t"+ddl)
		if (err == nil) != (wantErr == nil) {
			t.Fatalf("%q after %s: %v; after c: %v", ddl, path, err, wantErr)
		}
		if err != nil {
			if !strings.Contains(err.Error(), flag) {
				t.Errorf("the error doesn't name the flag: %v", err)
			}
			return
		}
		if column != path || !arrow.TypeEqual(got, want) {
			t.Errorf("%s %s is read as %s %v, want %v", path, ddl, column, got, want)
		}
		columns, err := base.ParseColumns("--columns", "c "+ddl)
		if err != nil || len(columns) != 1 || !arrow.TypeEqual(got, columns[0].Type) {
			t.Errorf("%q is read as %v, but for a new table as %v, %v", ddl, got, columns, err)
		}
	})
}
