package conflict

import (
	"context"
	"fmt"
	"maps"
	"strconv"
	"strings"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/delta/feature"
	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
)

// clusteringDomain holds the columns that a table is clustered by.
const clusteringDomain = "delta.clustering"

// rebaseDomains removes a clustering that the winner gave to a table that the loser replaces. The loser did not see
// that clustering, and neither sets nor removes one. The columns of the clustering may not exist in the new table.
// Other domains survive a replacement, as in Delta.
func rebaseDomains(t *candidate, w *winner) error {
	if !replacesTable(t.operation) {
		return nil
	}
	for _, d := range w.Domains {
		if d.Domain == clusteringDomain && !t.writesDomain(clusteringDomain) {
			removed := *d
			removed.Removed = true
			t.actions = append(t.actions[:len(t.actions):len(t.actions)], action.Action(&removed))
		}
	}
	return nil
}

// replacesTable reports whether an operation replaces a table. Delta names it [CREATE OR ]REPLACE TABLE[ AS SELECT].
func replacesTable(operation string) bool {
	name := strings.TrimSuffix(strings.TrimPrefix(strings.ToUpper(operation), "CREATE OR "), " AS SELECT")
	return name == "REPLACE TABLE"
}

// rebaseTypeWidening updates the type changes in the loser's own metadata that have the winner's version. It adds one,
// because they will take effect in the version after the winner. Source: Delta protocol, "Type Widening", and its
// preview, which wrote tableVersion.
func rebaseTypeWidening(t *candidate, w *winner) error {
	own := t.ownMetadata()
	if own == nil || !own.Enabled(propTypeWidening) {
		return nil
	}
	moved, changed := moveTypeChanges(own.SchemaString, w.Version, w.Version+1)
	if !changed {
		return nil
	}
	updated := *own
	updated.SchemaString = moved
	t.metadata = &updated
	t.rewrite(func(a action.Action) action.Action {
		if a == action.Action(own) {
			return &updated
		}
		return a
	})
	return nil
}

// moveTypeChanges replaces tableVersion was by now in the type changes of all fields of a schema.
func moveTypeChanges(schemaString string, was, now int64) (moved string, changed bool) {
	data := []byte(schemaString)
	var out []byte
	from := 0
	var walk func(at int, member string) // member is the name of the innermost member that the value is in
	walk = func(at int, member string) {
		switch data[at] {
		case '[':
			jsonscan.Array(data, at, func(start, _ int) error { walk(start, member); return nil })
		case '{':
			jsonscan.Object(data, at, func(key []byte, start, end int) error {
				if member == "delta.typeChanges" && string(key) == "tableVersion" &&
					string(data[start:end]) == strconv.FormatInt(was, 10) {
					out = strconv.AppendInt(append(out, data[from:start]...), now, 10)
					from = end
				} else {
					walk(start, string(key))
				}
				return nil
			})
		}
	}
	text, err := jsonscan.Text(data)
	if err != nil || len(text) == 0 {
		return schemaString, false // unreadable: nothing here is a type change
	}
	walk(jsonscan.Space(data, 0), "")
	if from == 0 {
		return schemaString, false
	}
	return string(append(out, data[from:]...)), true
}

// stamp sets the in-commit timestamp if the commit needs one. It is the time of the writer's clock, and later than that
// of the version that was read. commitInfo.timestamp is no substitute: it may be from the start of a long job.
func (t *candidate) stamp(ctx context.Context, w writer) error {
	if !t.hasTimestamps() {
		return nil
	}
	stamp := t.now
	if own := t.info.InCommitTimestamp(); own != nil {
		if inOtherUnit(*own) {
			return wrongUnit("inCommitTimestamp", *own)
		}
		stamp = *own
	}
	if given := t.txn.ReadTimestamp; given != nil && inOtherUnit(*given) && !t.txn.hasFilledTimestamp() {
		return wrongUnit("ReadTimestamp", *given)
	}
	read, err := w.timestampAt(ctx, t.txn)
	if err != nil {
		return err
	}
	if read != nil {
		stamp = max(stamp, *read+1)
	}
	t.setTimestamp(t.next, stamp)
	return nil
}

// inOtherUnit reports whether a time is more likely in seconds, microseconds or nanoseconds than in milliseconds. As
// milliseconds, it would be in early 1970 or after the year 5000. All later commits would have to follow such a year.
func inOtherUnit(millis int64) bool { return millis >= 1e9 && millis < 1e10 || millis >= 1e14 }

func wrongUnit(field string, value int64) error {
	return &TransactionError{Feature: "inCommitTimestamp",
		Reason: fmt.Sprintf("%s is %d, but must be in milliseconds since 1970: use Time.UnixMilli", field, value)}
}

// rebaseTimestamp makes the loser's in-commit timestamp later than the winner's, if the table has in-commit timestamps.
// They may have been enabled before, by the winner, or by the loser itself. Source: Delta protocol, "In-Commit
// Timestamps".
func rebaseTimestamp(t *candidate, w *winner) error {
	// Writers may ignore the property in a table that lacks the feature.
	required := t.tableMetadata().Enabled(propInCommitTimestamps) && feature.Supports(t.protocol, "inCommitTimestamp")
	if required && t.mayBeIncomplete(w) && (w.Info == nil || w.Info.InCommitTimestamp() == nil) {
		return incomplete(w, "it has no in-commit timestamp")
	}
	return t.followTimestamp(w.Version, w.Timestamp())
}

// followTimestamp makes the in-commit timestamp later than that of a version.
func (t *candidate) followTimestamp(version, before int64) error {
	if !t.hasTimestamps() {
		return nil
	}
	own := t.info.InCommitTimestamp()
	if own == nil { // prepared before the table had in-commit timestamps
		own = t.info.Timestamp()
		if t.now != 0 && (own == nil || inOtherUnit(*own)) {
			own = &t.now
		}
	}
	if own == nil && len(t.txn.Actions) == 0 { // the caller only asks about its reads
		return nil
	}
	if own == nil {
		return invalid("the table has in-commit timestamps and commitInfo has no timestamp")
	}
	t.setTimestamp(version+1, max(*own, before+1))
	return nil
}

// setTimestamp sets the in-commit timestamp for a commit as the given version.
func (t *candidate) setTimestamp(version, stamp int64) {
	if t.now != 0 && t.info.Timestamp() == nil {
		t.info.SetInt("timestamp", t.now)
	}
	t.info.SetInt("inCommitTimestamp", stamp)
	prior := t.txn.Metadata // no winner changed it, or the loser's own metadata would conflict
	t.recordEnablement(prior, version, stamp)
}

// recordEnablement updates the loser's own metadata, which records since when the table has in-commit timestamps. That
// is since this commit if it enables them, and otherwise since the version in the previous metadata.
func (t *candidate) recordEnablement(prior *action.Metadata, version, stamp int64) {
	own := t.ownMetadata()
	if own == nil || !own.Enabled(propInCommitTimestamps) || version == 0 {
		return
	}
	settings := map[string]string{
		propTimestampsVersion:   strconv.FormatInt(version, 10),
		propTimestampsTimestamp: strconv.FormatInt(stamp, 10),
	}
	if prior.Enabled(propInCommitTimestamps) {
		since, known := prior.Configuration[propTimestampsVersion]
		_, kept := own.Configuration[propTimestampsVersion]
		if !known || kept {
			return
		}
		settings = map[string]string{
			propTimestampsVersion:   since,
			propTimestampsTimestamp: prior.Configuration[propTimestampsTimestamp],
		}
	}
	updated := *own
	updated.Configuration = maps.Clone(own.Configuration)
	maps.Copy(updated.Configuration, settings)
	t.metadata = &updated
	t.rewrite(func(a action.Action) action.Action {
		if a == action.Action(own) {
			return &updated
		}
		return a
	})
}

// hasTimestamps reports whether the commit needs an in-commit timestamp. Those of catalog-managed tables always do.
func (t *candidate) hasTimestamps() bool {
	return t.metadata.Enabled(propInCommitTimestamps) || feature.Catalog(t.protocol) != ""
}
