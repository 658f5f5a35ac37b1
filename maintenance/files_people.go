package maintenance

import (
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/value/lazy"
	"github.com/deltaskip/deltaskip/logstore"
)

// People put exports, notes and backups into a table's folder. Nothing but its name and its folder tells such a file
// from one that a failed writer has left. In doubt the file stays, which only costs space.

const (
	uuidPattern  = `[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`
	codecPattern = `snappy|gz|gzip|zstd|lz4|lz4_?raw|lz4_?hadoop|lzo|br|brotli|uncompressed`

	// Spark and delta-rs write part-00000-UUID-c000.snappy.parquet, and Databricks may add the id of a task. Flink
	// writes part-UUID-0.snappy.parquet, Delta Kernel UUID-000.parquet, and PyArrow for delta-rs 0-UUID-0.parquet.
	parquetPattern = `((part|cdc)-(\d+-)?(tid-\d+-)?|\d+-|duckdb_)?` + uuidPattern +
		`([-_.]c?\d+)*(\.(` + codecPattern + `))?\.parquet`
	vectorsPattern = `deletion_vector_` + uuidPattern + `\.bin`
	trinoPattern   = `\d{8}_\d{6}_\d{5}_\w{5}[-_]` + uuidPattern + `(\.parquet)?` // it begins with the id of a query
	// An upload of delta-rs has a number until it is complete.
	auxiliaryPattern = `#\d+|\.tmp|\.crc`
)

// writersName matches the names, without folders, that Delta writers give to files.
var writersName = lazy.Regexp(
	`^(` + parquetPattern + `|` + vectorsPattern + `|` + trinoPattern + `)(` + auxiliaryPattern + `)?$`)

// isWritersFile reports whether a file has a name and a folder that a Delta writer would choose. The name alone isn't
// enough: a backup has it, too, and so does what Spark exports into a subfolder.
func isWritersFile(m *action.Metadata, name string) bool {
	dir, base := path.Split(strings.TrimPrefix(name, changeDataDir))
	if incomplete().MatchString(base) {
		return true
	}
	if !writersName().MatchString(base) {
		return false
	}
	folders := strings.FieldsFunc(dir, func(r rune) bool { return r == '/' })
	if len(folders) > 0 && isRandomPrefix(m, folders[0]) {
		folders = folders[1:]
	}
	// Any column counts, because the table may have had other partition columns before.
	isNoPartition := func(folder string) bool { return !strings.Contains(folder, "=") }
	return !slices.ContainsFunc(folders, isNoPartition)
}

// usualPrefix is the length of a random prefix in a table that sets none.
const usualPrefix = 2

var alphanumeric = lazy.Regexp(`^[0-9A-Za-z]+$`)

// isRandomPrefix reports whether a folder may be one that writers choose at random. In other tables, a short name such
// as v1 is a person's choice.
func isRandomPrefix(m *action.Metadata, folder string) bool {
	if !hasRandomPrefixes(m) {
		return false
	}
	hasChosenLength := strconv.Itoa(len(folder)) == m.Configuration["delta.randomPrefixLength"]
	return (len(folder) == usualPrefix || hasChosenLength) && alphanumeric().MatchString(folder)
}

// hasRandomPrefixes reports whether writers put a table's files into random folders. Column mapping makes them do so.
func hasRandomPrefixes(m *action.Metadata) bool {
	mapping := strings.ToLower(m.Configuration["delta.columnMapping.mode"])
	return m.Enabled("delta.randomizeFilePrefixes") || mapping == "name" || mapping == "id"
}

// sparePeoplesFiles moves the files that people may have made from Files to Kept. It follows [Unused.trace], which
// finds the files that the log has removed under other names.
func (u *Unused) sparePeoplesFiles() {
	g := u.garbage
	u.spare(func(e logstore.Entry) bool {
		isGarbage := g.isOwn(e) || isWritersFile(g.head.Metadata, e.Name)
		if !isGarbage {
			u.Kept = append(u.Kept, e)
		}
		return !isGarbage
	})
}
