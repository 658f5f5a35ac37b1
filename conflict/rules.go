package conflict

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/delta/feature"
	"github.com/deltaskip/deltaskip/internal/delta/logpath"
	"github.com/deltaskip/deltaskip/schema"
)

// checkRules rejects a commit that breaks the rules of the table that it would be written to. It is called before the
// first attempt and again before each later one, because rebasing changes the actions and may have adopted another
// protocol and other metadata. Delta validates a transaction at the same point, when it prepares the commit. Delta's
// conflict checker doesn't validate it, and so neither does [Checker.Check].
func (c *Checker) checkRules(t *candidate) error {
	if err := t.pack(); err != nil { // until then, the actions name the vectors from before rebasing
		return err
	}
	if t.hasPassed() {
		return nil
	}
	if err := t.checkInvariants(); err != nil {
		return err
	}
	for _, check := range []func(*candidate) error{
		checkHonoured, checkOwnProtocol, checkOwnMetadata, checkStoredProperties, checkManifest, checkMetadataNeeds,
		checkSchema, checkActionNeeds, checkAppendOnly, checkVectors, checkCounts, checkSizes, c.checkPartitionValues,
	} {
		if err := check(t); err != nil {
			return err
		}
	}
	t.passed = ruledState{t.protocol, t.metadata, t.actions}
	return nil
}

// A ruledState is the part of a candidate that the rules look at and that rebasing may change. Rebasing replaces these
// values and never modifies them, so their addresses identify them.
type ruledState struct {
	protocol *action.Protocol
	metadata *action.Metadata
	actions  []action.Action
}

// hasPassed reports whether the candidate has passed the rules in its present state. Most winners don't change it.
func (t *candidate) hasPassed() bool {
	p := t.passed
	return p.protocol == t.protocol && p.metadata == t.metadata &&
		len(p.actions) == len(t.actions) && len(p.actions) > 0 && &p.actions[0] == &t.actions[0]
}

// redirections are the table properties that contain a table's new location. Each has the name of the feature that it
// needs.
var redirections = []string{"delta.redirectReaderWriter-preview", "delta.redirectWriterOnly-preview"}

// checkHonoured rejects tables whose requirements for writers exceed what the library and its caller honour. The
// requirements may exist before the commit, or come with the commit's own protocol.
func checkHonoured(t *candidate) error {
	for _, p := range slices.Compact([]*action.Protocol{t.txn.Protocol, t.protocol}) {
		if p == nil {
			continue
		}
		if p.MinReaderVersion > feature.ListingReader || p.MinWriterVersion > feature.ListingWriter {
			return invalid(
				"the table requires reader version %d and writer version %d, and this library supports versions up "+
					"to %d and %d: upgrade it before writing to the table",
				p.MinReaderVersion, p.MinWriterVersion, feature.ListingReader, feature.ListingWriter)
		}
		if unknown := t.known.Missing(p); len(unknown) > 0 {
			return &TransactionError{Feature: unknown[0],
				Reason: fmt.Sprintf("writers of the table must support table feature %s, which this one doesn't: "+
					"upgrade the library, or add the feature to Engine.Features or Options.Features if your program "+
					"honours it", unknown[0])}
		}
	}
	for _, property := range redirections {
		if m := t.tableMetadata(); m != nil && m.Configuration[property] != "" &&
			m.Configuration[property] == t.metadata.Configuration[property] {
			return &TransactionError{
				Feature: strings.TrimPrefix(property, "delta."),
				Reason: fmt.Sprintf("the table is redirected to another one (table property %s): write to that one",
					property),
			}
		}
	}
	return nil
}

// tableMetadata returns the metadata that the table has before the commit, or nil if there is no table.
func (t *candidate) tableMetadata() *action.Metadata {
	if t.changesMetadata {
		return t.txn.Metadata
	}
	return t.metadata
}

// checkOwnProtocol checks that a protocol in the commit lists its features where readers and writers look for them.
func checkOwnProtocol(t *candidate) error {
	p := first[*action.Protocol](t.actions)
	if p == nil {
		return nil
	}
	fail := func(name, format string, args ...any) error {
		return &TransactionError{
			Action: p.Name(), Feature: name, Reason: "protocol: " + fmt.Sprintf(format, args...),
		}
	}
	switch {
	case p.MinReaderVersion < 1 || p.MinWriterVersion < 1:
		return fail("", "reader version %d and writer version %d: both start at 1", p.MinReaderVersion,
			p.MinWriterVersion)
	case len(p.ReaderFeatures) > 0 && p.MinReaderVersion < feature.ListingReader:
		return fail(p.ReaderFeatures[0], "readerFeatures need minReaderVersion %d, not %d", feature.ListingReader,
			p.MinReaderVersion)
	case len(p.WriterFeatures) > 0 && p.MinWriterVersion < feature.ListingWriter:
		return fail(p.WriterFeatures[0], "writerFeatures need minWriterVersion %d, not %d", feature.ListingWriter,
			p.MinWriterVersion)
	case p.MinReaderVersion == feature.ListingReader && p.MinWriterVersion < feature.ListingWriter:
		return fail("", "minReaderVersion %d needs minWriterVersion %d, not %d",
			feature.ListingReader, feature.ListingWriter, p.MinWriterVersion)
	}
	for _, name := range p.ReaderFeatures {
		if !slices.Contains(p.WriterFeatures, name) {
			return fail(name, "%s is in readerFeatures: list it in writerFeatures, too", name)
		}
	}
	for _, name := range p.WriterFeatures {
		if feature.MustListForReaders(name) && !slices.Contains(p.ReaderFeatures, name) {
			return fail(name, "readers must support %s as well: list it in readerFeatures, too", name)
		}
	}
	return nil
}

const propAppendOnly = "delta.appendOnly"

// checkAppendOnly protects the data of append-only tables. The property before the commit decides, as in Delta: a
// commit that turns it off may not remove data yet.
func checkAppendOnly(t *candidate) error {
	if !t.tableMetadata().Enabled(propAppendOnly) {
		return nil
	}
	for _, a := range t.actions {
		if r, ok := a.(*action.Remove); ok && r.DataChange {
			return &TransactionError{Path: r.Path, Action: r.Name(), Feature: "appendOnly",
				Reason: "the commit removes data from an append-only table " +
					"(table property delta.appendOnly is true): set dataChange to false if it only " +
					"rearranges rows, or " +
					"turn the property off in a commit before it"}
		}
	}
	return nil
}

// checkVectors allows new deletion vectors only if the table property enables them. Files may keep the vectors that
// they already have, and restored files may bring theirs back.
func checkVectors(t *candidate) error {
	if t.metadata.Enabled(propDeletionVectors) || takesOverFiles(t.operation) {
		return nil
	}
	for _, a := range t.actions {
		if add, ok := a.(*action.Add); ok && add.DeletionVector != nil && add.DataChange {
			return &TransactionError{Path: add.Path, Action: add.Name(), Feature: "deletionVectors",
				Reason: "the table doesn't allow new deletion vectors: " +
					"set table property delta.enableDeletionVectors to true, or rewrite the file"}
		}
	}
	return nil
}

// countingProperties are the table properties that require the number of rows in the statistics of every added file.
var countingProperties = []string{
	"delta.enableIcebergCompatV1", "delta.enableIcebergCompatV2", "delta.enableIcebergCompatV3",
}

// checkCounts checks that the statistics of a file contain its number of rows if readers rely on that number. Files
// that got their vector by rebasing are exempt: their statistics may come from another writer.
func checkCounts(t *candidate) error {
	always := slices.IndexFunc(countingProperties, t.metadata.Enabled)
	for _, a := range t.actions {
		add, ok := a.(*action.Add)
		if !ok || always < 0 && (add.DeletionVector == nil || t.vectors[dataFileOf(add.Path)] != nil) {
			continue
		}
		if _, ok := colstats.Statistics(add.Stats).NumRecords(); ok {
			continue
		}
		cause, feature := "it has a deletion vector", "deletionVectors"
		if add.DeletionVector == nil {
			cause = "table property " + countingProperties[always] + " is true"
			feature = "icebergCompat" + strings.TrimPrefix(countingProperties[always], "delta.enableIcebergCompat")
		}
		return &TransactionError{Path: add.Path, Action: add.Name(), Feature: feature,
			Reason: "the file's statistics have no numRecords, which they must have because " + cause +
				": add the number of rows in the data file"}
	}
	return nil
}

// checkSizes rejects a new file that has rows but no size, because Spark skips such a file. A file that the table
// has or had keeps the size that its writer logged.
func checkSizes(t *candidate) error {
	for _, a := range t.actions {
		add, ok := a.(*action.Add)
		if !ok || add.Size > 0 || takesOverFiles(t.operation) {
			continue
		}
		if rows, _ := colstats.Statistics(add.Stats).NumRecords(); rows <= 0 {
			continue
		}
		file := dataFileOf(add.Path)
		updatesAdd := t.read.removes.get(file) != nil || !add.DataChange && t.read.removes.len() == 0
		if !updatesAdd && t.vectors[file] == nil { // rebasing gives vectors to the files of winners
			return &TransactionError{Path: add.Path, Action: add.Name(), Reason: fmt.Sprintf(
				"its Size is %d, so Spark would skip its rows: set Size to the file's length in bytes", add.Size)}
		}
	}
	return nil
}

// checkReadable refuses a commit that readers can't get past, or whose files they can't find. A version can't be taken
// back, so one such commit would make the table unreadable.
func checkReadable(t *candidate) error {
	if err := checkCommitInfo(t.info); err != nil {
		return err
	}
	for _, a := range t.actions {
		err := action.Validate(a)
		if err != nil {
			return &TransactionError{Action: a.Name(), Reason: err.Error()}
		}
		switch a := a.(type) {
		case *action.Add:
			if !t.addsExisting(a) && !t.updatesOnly(a) && !t.backfill { // otherwise the log has spelled the path
				err = checkNewFile(a, a.Path, a.PartitionValues)
			}
		case *action.CDC:
			err = checkNewFile(a, a.Path, a.PartitionValues)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// objectMembers are the members of commitInfo that Delta on Spark parses as maps. It fails on any other type.
var objectMembers = []string{"operationParameters", "operationMetrics", "tags"}

func checkCommitInfo(info *action.CommitInfo) error {
	if err := action.Validate(info); err != nil {
		return &TransactionError{Action: info.Name(), Reason: err.Error()}
	}
	for _, name := range objectMembers {
		value := bytes.TrimSpace(info.Get(name))
		if len(value) > 0 && value[0] != '{' && string(value) != "null" {
			return &TransactionError{Action: info.Name(), Reason: fmt.Sprintf(
				"commitInfo.%s must be a JSON object: pass its JSON to CommitInfo.Set", name)}
		}
	}
	return nil
}

// checkNewFile checks that the log will name a new file as the caller means it.
func checkNewFile(a action.Action, path string, partition map[string]*string) error {
	if err := checkURI(a, path); err != nil {
		return err
	}
	for column, value := range partition {
		if value != nil && !utf8.ValidString(*value) { // the log would hold another value
			return &TransactionError{Path: path, Action: a.Name(), Column: column,
				Reason: fmt.Sprintf("%s: the partition value %q isn't UTF-8", a.Name(), *value)}
		}
	}
	return nil
}

func checkURI(a action.Action, path string) error {
	if err := logpath.CheckURI(path); err != nil {
		return &TransactionError{Path: path, Action: a.Name(), Reason: fmt.Sprintf(
			"%s: %v: a path in the log is the file's name with percent escapes. Give new files and directories ASCII "+
				"names: only for these is (&url.URL{Path: name}).String() safe from Spark's VACUUM", a.Name(), err)}
	}
	return nil
}

// checkSchema refuses metadata whose columns can't be parsed, unless the table has that fault already.
func checkSchema(t *candidate) error {
	own, before := first[*action.Metadata](t.actions), t.txn.Metadata
	if own == nil || own.SchemaString == "" && before == nil { // a table may get its schema later
		return nil
	}
	_, err := schemaOf(own)
	if err == nil {
		return nil
	}
	if before != nil {
		if _, was := schemaOf(before); was != nil {
			return nil
		}
	}
	return &TransactionError{Action: own.Name(), Reason: "metaData: schemaString: " + err.Error()}
}

// checkPartitionValues checks that every added file has a value for each partition column and for nothing else. The
// keys must be the columns' physical names, and the values must be of the columns' types (Delta protocol, "Partition
// Value Serialization"). For other files, readers that filter by a partition column fail or miss rows. Removes may lack
// partition values.
func (c *Checker) checkPartitionValues(t *candidate) error {
	if t.txn.yieldsFiles { // the table has these values already
		return nil
	}
	p, err := c.partitioningOf(t.metadata)
	if err != nil {
		return nil // if the schema cannot be read, no reader gets as far as partition values
	}
	var adds []*action.Add // files whose values may be of another type
	for _, a := range t.actions {
		add, ok := a.(*action.Add)
		if !ok {
			continue
		}
		if err := p.checkNames(add); err != nil {
			return err
		}
		if len(p.layout.Demands) > 0 {
			adds = append(adds, add)
		}
	}
	for batch := range slices.Chunk(adds, colstats.MaxBatchLen) {
		if err := p.checkTypes(batch, colstats.Options{Allocator: c.o.Memory, Zone: time.UTC}); err != nil {
			return err
		}
	}
	return nil
}

// A partitioning describes what a table requires of partition values.
type partitioning struct {
	columns []*schema.Column
	layout  colstats.Layout // of the columns whose text may not be of their type
}

// partitioningOf returns the partitioning of a table with the given metadata.
func (c *Checker) partitioningOf(m *action.Metadata) (p partitioning, err error) {
	if len(m.PartitionColumns) == 0 {
		return p, nil
	}
	if p.layout.Table, err = parsedTable(m); err != nil {
		return p, err
	}
	for _, name := range m.PartitionColumns {
		column, err := p.layout.Table.Lookup(name)
		if err != nil {
			return p, err
		}
		p.columns = append(p.columns, column)
		if _, ok := colstats.ArrowType(column.Type); ok && column.Type.Kind != schema.String &&
			column.Type.Kind != schema.Binary {
			p.layout.Demands = append(p.layout.Demands, colstats.Demand{Column: column, Bounds: true, Nulls: true})
		}
	}
	return p, nil
}

// checkNames checks which partition values a file has, and which of them are NULL.
func (p *partitioning) checkNames(add *action.Add) error {
	if column := p.firstMissing(add); column != nil {
		return p.missing(add, column)
	}
	for _, column := range p.columns {
		if value := add.PartitionValues[column.Physical[0]]; !column.Nullable && (value == nil || *value == "") {
			return partitionError(add, column,
				"the value is NULL, which an empty string stands for as well, and the column is NOT NULL: write the "+
					"rows with a value")
		}
	}
	if len(add.PartitionValues) == len(p.columns) {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(add.PartitionValues)) {
		if !slices.ContainsFunc(p.columns, func(c *schema.Column) bool { return c.Physical[0] == name }) {
			return &TransactionError{Path: add.Path, Action: add.Name(), Column: name,
				Reason: fmt.Sprintf(
					"add: partitionValues has %s, and the table's partition columns are %s: leave it out",
					schema.QuoteName(name), p.names())}
		}
	}
	return nil
}

// firstMissing returns a partition column for which a file has no key, or nil.
func (p *partitioning) firstMissing(add *action.Add) *schema.Column {
	for _, column := range p.columns {
		if _, ok := add.PartitionValues[column.Physical[0]]; !ok {
			return column
		}
	}
	return nil
}

// missing returns the error about a file without a value for a partition column. The error says so if the value is
// there under the column's logical name.
func (p *partitioning) missing(add *action.Add, column *schema.Column) error {
	logical, physical := column.Path[0], column.Physical[0]
	if _, ok := add.PartitionValues[logical]; ok {
		return partitionError(add, column,
			"the key is the column's logical name: under column mapping its key is the physical name, "+
				schema.QuoteName(physical))
	}
	return partitionError(add, column,
		"the value is missing: add it by the key "+schema.QuoteName(physical)+", with null for NULL")
}

func (p *partitioning) names() string {
	if len(p.columns) == 0 {
		return "none"
	}
	names := make([]string, len(p.columns))
	for i, c := range p.columns {
		names[i] = schema.QuoteName(c.Physical[0])
	}
	return strings.Join(names, ", ")
}

// checkTypes checks that the partition values of the given files can be read as values of their columns. The
// builder keeps a pointer to the layout, so p is a copy: tables without such columns then allocate nothing.
func (p partitioning) checkTypes(adds []*action.Add, o colstats.Options) error {
	b := colstats.NewBuilder(&p.layout, o)
	defer b.Close()
	for _, add := range adds {
		if err := b.Append(&colstats.File{PartitionValues: add.PartitionValues}); err != nil {
			b.Flush().Release()
			return err
		}
	}
	batch := b.Flush()
	defer batch.Release()
	for d, demand := range p.layout.Demands {
		facts := batch.Facts(d)
		for i, add := range adds {
			if colstats.IsSet(facts.Bounded, i) || colstats.IsSet(facts.AllNull, i) {
				continue
			}
			text := add.PartitionValues[demand.Column.Physical[0]]
			return partitionError(add, demand.Column,
				fmt.Sprintf("%q is not a valid %s: write it as the protocol's \"Partition Value Serialization\" says",
					*text, demand.Column.Type))
		}
	}
	return nil
}

func partitionError(add *action.Add, column *schema.Column, reason string) error {
	return &TransactionError{Path: add.Path, Action: add.Name(), Column: column.Path[0],
		Reason: fmt.Sprintf("add: partition column %s: %s", schema.QuoteName(column.Path[0]), reason)}
}
