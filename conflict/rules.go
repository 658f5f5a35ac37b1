package conflict

import (
	"fmt"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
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
		checkHonoured, checkOwnProtocol, checkOwnMetadata, checkStoredProperties, c.checkManifest, c.checkMetadataNeeds,
		checkSchema, checkActionNeeds, checkAppendOnly, checkVectors, checkCounts, c.checkPartitionValues,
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
		if p.MinReaderVersion > listingReader || p.MinWriterVersion > listingWriter {
			return invalid(
				"the table asks for reader version %d and writer version %d, and this library supports versions up "+
					"to %d and %d: upgrade it before writing to the table",
				p.MinReaderVersion, p.MinWriterVersion, listingReader, listingWriter)
		}
		if unknown := missingFrom(t.known, p); len(unknown) > 0 {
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
	fail := func(feature, format string, args ...any) error {
		return &TransactionError{
			Action: p.Name(), Feature: feature, Reason: "protocol: " + fmt.Sprintf(format, args...),
		}
	}
	switch {
	case p.MinReaderVersion < 1 || p.MinWriterVersion < 1:
		return fail("", "reader version %d and writer version %d: both start at 1", p.MinReaderVersion,
			p.MinWriterVersion)
	case len(p.ReaderFeatures) > 0 && p.MinReaderVersion < listingReader:
		return fail(p.ReaderFeatures[0], "readerFeatures need minReaderVersion %d, not %d", listingReader,
			p.MinReaderVersion)
	case len(p.WriterFeatures) > 0 && p.MinWriterVersion < listingWriter:
		return fail(p.WriterFeatures[0], "writerFeatures need minWriterVersion %d, not %d", listingWriter,
			p.MinWriterVersion)
	case p.MinReaderVersion == listingReader && p.MinWriterVersion < listingWriter:
		return fail("", "minReaderVersion %d needs minWriterVersion %d, not %d", listingReader, listingWriter,
			p.MinWriterVersion)
	}
	for _, name := range p.ReaderFeatures {
		if !slices.Contains(p.WriterFeatures, name) {
			return fail(name, "%s is in readerFeatures: list it in writerFeatures, too", name)
		}
	}
	for _, name := range p.WriterFeatures {
		// Delta 3.1 lists columnMapping for writers only, when it upgrades a table from reader version 2. So features
		// with a legacy reader version are accepted.
		if f := features[name]; f.readers && f.reader == 0 && !slices.Contains(p.ReaderFeatures, name) {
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
				Reason: "the table takes no new deletion vectors: " +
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
