package base

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/catalog"
	"github.com/deltaskip/deltaskip/internal/store/localpath"
	"github.com/deltaskip/deltaskip/internal/store/urlsecret"
	"github.com/deltaskip/deltaskip/internal/value/lazy"
)

// InCatalog reports whether a TABLE argument is a name in a catalog.
func InCatalog(table string) bool { return strings.HasPrefix(table, catalog.Scheme) }

// checkURLs refuses arguments with secrets, because answers and errors repeat them. Those of the program that pause
// runs are not ours.
func checkURLs(cmd *cobra.Command) error {
	args := cmd.Flags().Args()
	if dash := cmd.ArgsLenAtDash(); dash >= 0 && cmd.Name() == "pause" {
		args = args[:dash]
	}
	for _, arg := range args {
		if err := urlsecret.Check(arg); err != nil {
			return UsageError{Err: err}
		}
	}
	return nil
}

// pathInName is the path in a name such as delta.`/data/events`.
var pathInName = lazy.Regexp("^(?:spark_catalog\\.)?(?i:delta)\\.`(.+)`$")

// pathInLog matches a table's log or a file in it. Its groups are the table, and the parameters of a URL.
var pathInLog = lazy.Regexp(`^(.+?)[/\\]_delta_log(?:[/\\][^?]*)?(\?.*)?$`)

// TableFolder returns the folder of a table from the forms in which engines print it: delta.`/data/events`,
// file:/data/events, /data/events/_delta_log.
func TableFolder(name string) string {
	if m := pathInName().FindStringSubmatch(name); m != nil {
		name = strings.ReplaceAll(m[1], "``", "`")
	}
	if dir, err := localpath.Of(name); err == nil { // opening the table reports the error
		name = dir
	}
	if m := pathInLog().FindStringSubmatch(name); m != nil {
		name = m[1] + m[2]
	}
	return name
}

// Absolute returns the absolute path or the URL of a table, without the settings that a URL may have.
func Absolute(table string) string {
	if strings.Contains(table, "://") {
		table, _, _ = strings.Cut(table, "?")
		return strings.TrimRight(table, "/")
	}
	if path, err := filepath.Abs(table); err == nil {
		table = path
	}
	return filepath.ToSlash(table)
}

// SqlName returns the name by which Spark SQL finds the table of a TABLE argument.
func SqlName(table string) string {
	if name, ok := strings.CutPrefix(table, catalog.Scheme); ok {
		return name
	}
	return "delta.`" + strings.ReplaceAll(Absolute(table), "`", "``") + "`"
}

// namePart matches a word of a table's name, or a quoted one.
const namePart = "(?:[\\pL\\pN_]+|`(?:[^`]|``)+`|\"[^\"]+\")"

var (
	namePartPattern = lazy.Regexp(namePart)
	// TargetPattern matches a table's name with an optional alias, and nothing else: no second table, no join, no
	// partition and no version.
	TargetPattern = lazy.Regexp(
		`^(` + namePart + `(?:\.` + namePart + `)*)(?:\s+(?:(?i:AS)\s+)?` + namePart + `)?$`)
)

// NamesTable reports whether the target of a statement, such as sales.events AS e, clearly is the table of a TABLE
// argument. Only a catalog knows what a name stands for. So each part of the name must agree with the table's own name,
// or with its folder and those above it, as in sales.db/events.
func NamesTable(target, table string, m *action.Metadata) bool {
	match := TargetPattern().FindStringSubmatch(target)
	if match == nil {
		return false
	}
	if pathInName().MatchString(match[1]) {
		return sameFolder(TableFolder(match[1]), table)
	}
	var parts []string
	for _, part := range namePartPattern().FindAllString(match[1], -1) {
		parts = append(parts, strings.Trim(part, "`\""))
	}
	if len(parts) == 3 && slices.Contains([]string{"spark_catalog", "hive_metastore"}, parts[0]) {
		parts = parts[1:]
	}
	endsWithName := func(own []string) bool {
		return len(own) >= len(parts) &&
			slices.EqualFunc(own[len(own)-len(parts):], parts, func(own, part string) bool {
				return strings.EqualFold(own, part) || strings.EqualFold(own, part+".db")
			})
	}
	if name, ok := strings.CutPrefix(table, catalog.Scheme); ok {
		return endsWithName(strings.Split(name, "."))
	}
	return endsWithName(strings.Split(Absolute(table), "/")) ||
		m.TableName != nil && endsWithName(strings.Split(*m.TableName, "."))
}

// sameFolder reports whether two paths or URLs lead to one folder.
func sameFolder(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return Absolute(a) == Absolute(b) || errA == nil && errB == nil && os.SameFile(infoA, infoB)
}
