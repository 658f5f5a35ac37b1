package conflict

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/action"
)

// This file has the changes of metadata in world_test.go, and judges what they make of a loser's files.

// A smallDefinition is the part of a [smallTable]'s metadata that statements change. A partitioned table can't have
// column mapping.
type smallDefinition struct {
	mode, physical string // of column mapping; empty without it
	notNull        bool
	tracking       smallTracking // zero unless row tracking is enabled
}

// smallTracking names the columns in which data files keep the ids and commit versions of moved rows.
type smallTracking struct{ ids, versions string }

var firstTracking = smallTracking{"ids", "versions"}

// definingStatements write metadata. Data files always call their column id, so only judgeDefinition knows what
// another physical name does to them.
var definingStatements = []smallStatement{
	{"SET TBLPROPERTIES", "for column mapping", func(p *smallPlan) { p.mapColumn("name", p.before.storedName()) }},
	{"SET TBLPROPERTIES", "for row tracking", func(p *smallPlan) { p.track(cmp.Or(p.before.tracking, firstTracking)) }},
	{"CHANGE COLUMN", "to NOT NULL", func(p *smallPlan) {
		p.read(nullIDs)
		p.after.notNull = true
		p.define()
	}},
	{"RESTORE", "another physical name", func(p *smallPlan) { p.mapColumn("name", "col-1") }},
	{"RESTORE", "mapping by id", func(p *smallPlan) { p.mapColumn("id", "id") }},
	{"RESTORE", "no mapping", func(p *smallPlan) { p.mapColumn("", "") }},
	{"RESTORE", "another column for row ids", func(p *smallPlan) { p.track(smallTracking{"other", "versions"}) }},
	{"RESTORE", "another column for versions", func(p *smallPlan) { p.track(smallTracking{"ids", "other"}) }},
	{"REPLACE TABLE", "with column mapping", func(p *smallPlan) {
		p.rewrite(idSpan{nullIDs.low, anyID.high})
		readWholeTable(p)
		p.mapColumn("name", "col-2")
	}},
}

func (p *smallPlan) mapColumn(mode, physical string) {
	p.after.mode = mode
	p.after.physical = physical
	p.define()
}

func (p *smallPlan) track(columns smallTracking) {
	p.after.tracking = columns
	p.define()
}

func (p *smallPlan) define() { p.txn.Actions = append(p.txn.Actions, p.table.metadataOf(p.after)) }

func (s *smallTable) metadataOf(d smallDefinition) *action.Metadata {
	var columns tableText
	if s.partitioned {
		columns.partition = "p"
	}
	if d.mode != "" {
		columns.columns = "id long " + mappingTo(d.physical)
	}
	m := first[*action.Metadata](parse(s.data.t, columns.line(propDeletionVectors+"=true")))
	if d.mode != "" {
		m.Configuration[propColumnMappingMode] = d.mode
		m.Configuration[propColumnMappingMaxID] = "1"
	}
	if d.tracking != (smallTracking{}) {
		m.Configuration[propRowTracking] = "true"
		m.Configuration[propRowIDColumn] = d.tracking.ids
		m.Configuration[propRowVersionColumn] = d.tracking.versions
	}
	if d.notNull {
		m.SchemaString = strings.Replace(m.SchemaString, `"nullable":true`, `"nullable":false`, 1)
	}
	return m
}

func (d smallDefinition) storedName() string { return cmp.Or(d.physical, "id") }

// findsColumn reports whether a reader finds id in a file that was written for another definition.
func (d smallDefinition) findsColumn(written smallDefinition) bool {
	if d.mode == "id" {
		return written.mode != "" // other files have no field ids
	}
	return d.storedName() == written.storedName()
}

// judgeDefinition returns an error unless the loser's new files mean what it has planned, under the metadata that
// holds after its commit. All rows must fit that metadata, too.
func (p *smallPlan) judgeDefinition(h smallHistory, result Result) error {
	now := h.definition
	if first[*action.Metadata](result.Actions) != nil {
		if now != p.before {
			return errors.New("it overwrites a winner's metadata")
		}
		now = p.after
	}
	if now.notNull && slices.ContainsFunc(p.table.live(h.filesAfter(result.Actions)...), nullIDs.has) {
		return errors.New("a row violates NOT NULL")
	}
	for _, a := range actionsOfType[*action.Add](result.Actions) {
		if h.find(a.Path) != nil {
			continue
		}
		written := p.table.live(a)
		if !now.findsColumn(p.after) {
			return fmt.Errorf("the rows %v read as NULL", written)
		}
		if moved := minusRows(written, p.inserted); len(moved) > 0 && now.tracking != p.after.tracking {
			return fmt.Errorf("the rows %v lose their ids or commit versions", moved)
		}
	}
	return nil
}
