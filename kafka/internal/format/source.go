package format

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"github.com/tidwall/gjson"
)

// A Source says where and when the database made a change. A field that the event lacks is zero.
type Source struct {
	Connector   string
	Table       string // with its database and schema
	Micros      int64  // since 1970
	Transaction string

	// Log is a place in the database's log, as a text that sorts. The changes of one row have rising or equal places.
	// Those of a table needn't, because PostgreSQL sends transactions in the order of their commits.
	Log string
	// Commit never falls from one event to the next, unless the connector has gone back in the log, or has another log.
	Commit int64

	// Snapshot is true, first, first_in_data_collection, last_in_data_collection, last or incremental.
	Snapshot string
}

// IsMySQL reports whether the source is MySQL or MariaDB. s may be nil.
func (s *Source) IsMySQL() bool {
	return s != nil && (s.Connector == "mysql" || s.Connector == "mariadb")
}

// binlogOffsetBits has room for a file of 64 GiB. A transaction is never split, so files can exceed their limit.
const binlogOffsetBits = 36

// parseSource reads the field source of the connectors for PostgreSQL, MySQL, MariaDB, SQL Server and Oracle.
func parseSource(source gjson.Result) *Source {
	if !source.IsObject() {
		return nil
	}
	s := &Source{}
	var database, schema, table, file string
	var millis, micros, commitMillis, lsn, offset, scn int64
	for name, v := range source.ForEach {
		switch name.Str {
		case "connector":
			s.Connector = v.Str
		case "db":
			database = v.Str
		case "schema":
			schema = v.Str
		case "table":
			table = v.Str
		case "snapshot":
			s.Snapshot = strings.TrimPrefix(v.String(), "false")
		case "ts_ms":
			millis = v.Int()
		case "ts_us":
			micros = v.Int()
		case "txId", "gtid":
			s.Transaction = strings.Clone(v.String())
		case "lsn": // PostgreSQL
			lsn = v.Int()
		case "sequence": // PostgreSQL: the position of the commit before this transaction, and lsn
			s.Commit = gjson.Get(v.Str, "0").Int()
		case "file": // MySQL
			file = v.Str
		case "pos":
			offset = v.Int()
		case "commit_lsn": // SQL Server: log file, block and slot, as in 0000002a:00000b58:0003
			s.Transaction = strings.Clone(v.Str)
			s.Log = strings.ReplaceAll(s.Transaction, ":", "")
			s.Commit, _ = strconv.ParseInt(s.Log[:min(len(s.Log), 16)], 16, 64)
		case "scn": // Oracle
			scn = v.Int()
		case "commit_scn":
			s.Commit = v.Int()
		case "commit_ts_ms":
			commitMillis = v.Int()
		}
	}
	if number, err := strconv.ParseInt(file[strings.LastIndex(file, ".")+1:], 10, 64-binlogOffsetBits); err == nil {
		s.Commit = number<<binlogOffsetBits | offset
	}
	if place := cmp.Or(lsn, s.Commit, scn); s.Log == "" && place > 0 {
		s.Log = fmt.Sprintf("%016x", place)
	}
	s.Micros = cmp.Or(commitMillis*1000, micros, millis*1000)
	if table != "" {
		s.Table = strings.Trim(strings.Replace(database+"."+schema+"."+table, "..", ".", 1), ".")
	}
	return s
}
