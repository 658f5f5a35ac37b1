package conflict

import (
	"bytes"
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/goccy/go-json"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/delta/feature"
	"github.com/deltaskip/deltaskip/internal/delta/idcolumn"
	"github.com/deltaskip/deltaskip/internal/delta/operation"
	"github.com/deltaskip/deltaskip/schema"
)

// takesOverFiles is for the many functions in which a variable hides package operation.
func takesOverFiles(name string) bool { return operation.TakesOverFiles(name) }

// checkOperation conflicts with every winner if the loser's operation takes over files, unless the loser lists what it
// read. Delta's operations list no reads and depend on every file, including the files that they leave unchanged: no
// other check would notice that a winner removed one. Delta never retries such a commit either.
func checkOperation(t *candidate, w *winner) error {
	if w.Version == 0 || t.txn.readsSomething() || !takesOverFiles(t.operation) {
		return nil // if both create the table, checkProtocol reports more detail
	}
	return t.conflict(w, ConcurrentWrite, WholeTableWrite)
}

// checkHiddenFiles conflicts with a winner that has a checkpoint action. Such a commit may change files, the metadata
// and the protocol through a manifest, which no other check sees.
func checkHiddenFiles(t *candidate, w *winner) error {
	if slices.ContainsFunc(w.Unknown, func(a *action.Unknown) bool { return a.Key == "checkpoint" }) {
		return t.featureConflict(w, UnsupportedFeature, FeatureUnknown, "adaptiveMetadata")
	}
	return nil
}

// checkProtocol compares the winner's protocol with the one that was read, and adopts it. It ignores features that only
// work through metadata: see checkMetadata.
func checkProtocol(t *candidate, w *winner) error {
	if w.Protocol == nil && t.protocol == t.txn.Protocol {
		return nil // neither side changes it, which saves a pass over the actions
	}
	own := first[*action.Protocol](t.actions)
	if own != nil && w.Protocol == nil {
		// Dropping a feature was allowed because nothing used it, but the winner may use it. Delta validates again,
		// feature by feature, at the winner's version. That needs the operation itself, which can be run again.
		if dropped := feature.Supported(own).Missing(t.txn.Protocol); len(dropped) > 0 {
			return t.featureConflict(w, ProtocolChanged, FeatureDropped, dropped[0])
		}
	}
	if w.Protocol == nil {
		return nil
	}
	if p := w.Protocol; p.MinReaderVersion > feature.ListingReader || p.MinWriterVersion > feature.ListingWriter {
		return t.conflict(w, UnsupportedFeature, FeatureUnknown)
	}
	if unknown := t.known.Missing(w.Protocol); len(unknown) > 0 {
		return t.featureConflict(w, UnsupportedFeature, FeatureUnknown, unknown[0])
	}
	if own != nil && w.Version == 0 {
		return t.tableCreated(w)
	}
	if own != nil {
		return t.conflict(w, ProtocolChanged, ProtocolChangeBoth)
	}
	if removed := feature.Supported(w.Protocol).Missing(t.txn.Protocol); len(removed) > 0 {
		return t.featureConflict(w, ProtocolChanged, FeatureRemoved, removed[0])
	}
	t.protocol = w.Protocol
	return nil
}

// tableCreated returns the conflict between two transactions that create one table. It lists the differences between
// the tables, except for fields that always differ.
func (t *candidate) tableCreated(w *winner) error {
	kind := ProtocolChanged
	if takesOverFiles(t.operation) {
		kind = ConcurrentWrite
	}
	f := t.conflict(w, kind, TableCreated)
	if own := first[*action.Metadata](t.actions); own != nil && w.Metadata != nil {
		f.Metadata = slices.DeleteFunc(tableDifferences(own, w.Metadata), func(d Difference) bool {
			return d.Field == "id" || d.Field == "createdTime"
		})
	}
	return f
}

// checkAddedFeatures looks for a feature that the winner added and that binds writers merely by being supported. It
// runs after checkMetadata, so that a feature that came with a metadata change is reported as a metadata change, as in
// Delta.
func checkAddedFeatures(t *candidate, w *winner) error {
	if w.Protocol == nil {
		return nil
	}
	added := feature.Supported(t.txn.Protocol).Missing(w.Protocol)
	if i := slices.IndexFunc(added, feature.BindsWriters); i >= 0 {
		return t.featureConflict(w, ProtocolChanged, FeatureAdded, added[i])
	}
	// The loser may have ignored metadata that lacked its feature, such as the property for change data. It binds now.
	for _, n := range metadataNeeds(t.txn.Metadata) {
		if feature.Lacks(t.txn.Protocol, n.Feature) && !feature.Lacks(w.Protocol, n.Feature) {
			return t.featureConflict(w, ProtocolChanged, FeatureAdded, n.Feature)
		}
	}
	return nil
}

func (t *candidate) featureConflict(w *winner, kind Kind, reason Reason, name string) error {
	f := t.conflict(w, kind, reason)
	f.Feature = name
	return f
}

// Tags in commitInfo that contain the reason why a commit writes metadata, or its effect on row tracking.
const (
	identityOnlyTag         = idcolumn.OnlyMarksTag
	rowTrackingPreservedTag = "delta.rowTracking.preserved"
)

// Table properties that the checks know by name.
const (
	propRowTracking          = "delta.enableRowTracking"
	propRowTrackingSuspended = "delta.rowTrackingSuspended"
	propRowIDColumn          = "delta.rowTracking.materializedRowIdColumnName"
	propRowVersionColumn     = "delta.rowTracking.materializedRowCommitVersionColumnName"
	propColumnMappingMode    = "delta.columnMapping.mode"
	propColumnMappingMaxID   = "delta.columnMapping.maxColumnId"
	propDeletionVectors      = "delta.enableDeletionVectors"
	propCheckpointPolicy     = "delta.checkpointPolicy"
	propInCommitTimestamps   = "delta.enableInCommitTimestamps"
	propLogRetention         = "delta.logRetentionDuration"
	propTimestampsVersion    = "delta.inCommitTimestampEnablementVersion"
	propTimestampsTimestamp  = "delta.inCommitTimestampEnablementTimestamp"
	propTypeWidening         = "delta.enableTypeWidening"
	propCatalogTableID       = "io.unitycatalog.tableId"
)

// checkMetadata accepts a winner's metadata if it requires nothing of the loser's commit. This is so if the winner only
// moved the high-water marks of identity columns, or only enabled features under which a commit prepared without them
// may be committed. The loser adopts that metadata. Everything else conflicts.
func checkMetadata(t *candidate, w *winner) error {
	theirs := w.Metadata
	if theirs == nil {
		return nil
	}
	if t.changesMetadata {
		f := t.conflict(w, MetadataChanged, MetadataChangeBoth)
		f.Metadata = tableDifferences(t.txn.Metadata, theirs)
		own := first[*action.Metadata](t.actions)
		f.Repeats = own != nil && t.txn.Metadata != nil && len(tableDifferences(t.txn.Metadata, own)) == 0
		return f
	}
	diffs := tableDifferences(t.metadata, theirs)
	if w.tag(identityOnlyTag) == "true" && onlyIdentityMarks(diffs, t.metadata, theirs) {
		t.metadata = theirs // or a later winner could take the marks back unnoticed
		return nil
	}
	for _, d := range diffs {
		if !adoptable(t, d, theirs) {
			f := t.conflict(w, MetadataChanged, MetadataChange)
			f.Metadata = diffs
			return f
		}
	}
	if slices.ContainsFunc(diffs, func(d Difference) bool { return d.Field == propRowTracking }) {
		// Rows written before row tracking was enabled have no ids to preserve.
		setTag(t.info, rowTrackingPreservedTag, "false")
	}
	t.metadata = theirs
	return nil
}

// adoptable reports whether a commit prepared under t's metadata may be committed under theirs, as far as the
// difference d is concerned. The commit's files must mean the same under both. Don't assume that theirs comes from
// ALTER TABLE: a RESTORE or a REPLACE can set any value.
func adoptable(t *candidate, d Difference, theirs *action.Metadata) bool {
	if d.Field == "schemaString" {
		return mappingEnabled(t, theirs) && onlyMappingAdded(d.Was, d.Now)
	}
	_, was := t.metadata.Configuration[d.Field]
	now, is := theirs.Configuration[d.Field]
	if !is { // not a table property, or one that was removed
		return false
	}
	turnsOn := strings.EqualFold(now, "true")
	switch d.Field {
	case propRowTracking:
		losesIDs := t.txn.KeepsRowIDs && t.read.removes.len() > 0
		return turnsOn && feature.Supports(t.protocol, "rowTracking") && !losesIDs
	case propRowIDColumn, propRowVersionColumn:
		// If the column had a name, the loser's files may store values under it.
		return d.Was == "" && theirs.Enabled(propRowTracking)
	case propColumnMappingMode:
		return mappingEnabled(t, theirs)
	case propColumnMappingMaxID:
		return true // only new metadata depends on it
	case propDeletionVectors:
		return turnsOn && feature.Supports(t.protocol, "deletionVectors")
	case propCheckpointPolicy:
		return now == "v2" && feature.Supports(t.protocol, "v2Checkpoint")
	case propInCommitTimestamps:
		return turnsOn && feature.Supports(t.protocol, "inCommitTimestamp")
	case propTimestampsVersion, propTimestampsTimestamp:
		return !was
	case propCatalogTableID:
		return !was || !feature.Supports(t.protocol, "catalogManaged")
	}
	return false
}

// mappingEnabled reports whether theirs enables column mapping by name, with each field's name as its physical name.
// This is the only change of the mapping mode that leaves the names in data files and statistics as they are.
func mappingEnabled(t *candidate, theirs *action.Metadata) bool {
	mode := func(m *action.Metadata) string { return strings.ToLower(m.Configuration[propColumnMappingMode]) }
	was := mode(t.metadata)
	turnsOn := (was == "" || was == "none") && mode(theirs) == "name"
	if !turnsOn || !feature.Supports(t.protocol, "columnMapping") {
		return false
	}
	// Even an unchanged schema may have other physical names, which had no effect so far. So may an unreadable one.
	table, err := parsedTable(theirs)
	return err == nil && !slices.ContainsFunc(table.Fields, hasOtherPhysicalName)
}

// hasOtherPhysicalName reports whether a field, or any field inside it, isn't stored under its own name.
func hasOtherPhysicalName(f *schema.Field) bool {
	return f.PhysicalName != f.Name || containsOtherPhysicalName(f.Type)
}

func containsOtherPhysicalName(t schema.Type) bool {
	if !t.Kind.Container() {
		return false
	}
	return slices.ContainsFunc(t.Nested.Fields, hasOtherPhysicalName) ||
		containsOtherPhysicalName(t.Nested.Key) ||
		containsOtherPhysicalName(t.Nested.Elem)
}

// mappingKeys are the keys that enabling column mapping adds to a column's metadata.
var mappingKeys = []string{
	"delta.columnMapping.id", "delta.columnMapping.physicalName", "delta.columnMapping.nested.ids",
	"parquet.field.id", "parquet.field.nested.ids",
}

// A column is a top-level column of a schema, with the fields that are compared.
type column struct {
	Name     string
	Type     any
	Nullable bool
	Metadata map[string]any
}

func columnsOf(schemaString string) ([]column, error) {
	d := json.NewDecoder(strings.NewReader(schemaString))
	d.UseNumber()
	var s struct{ Fields []column }
	err := d.Decode(&s)
	return s.Fields, err
}

// onlyMappingAdded reports whether two schemas differ only in the column mapping metadata of their top-level columns.
// It returns false if nested columns got any, as in Delta.
func onlyMappingAdded(was, now string) bool {
	return onlyColumnMetadataDiffers(was, now, func(key string) bool { return slices.Contains(mappingKeys, key) })
}

const identityMarkKey = "delta.identity.highWaterMark"

// onlyIdentityMarks reports whether the only differences are high-water marks of identity columns. The winner's tag
// alone is not trusted.
func onlyIdentityMarks(diffs []Difference, was, now *action.Metadata) bool {
	return len(diffs) == 0 || len(diffs) == 1 && diffs[0].Field == "schemaString" &&
		onlyColumnMetadataDiffers(was.SchemaString, now.SchemaString, func(key string) bool {
			return key == identityMarkKey
		})
}

func onlyColumnMetadataDiffers(was, now string, allowed func(key string) bool) bool {
	a, errA := columnsOf(was)
	b, errB := columnsOf(now)
	if errA != nil || errB != nil || len(a) != len(b) {
		return false
	}
	for i := range a {
		if a[i].Name != b[i].Name || a[i].Nullable != b[i].Nullable || !reflect.DeepEqual(a[i].Type, b[i].Type) {
			return false
		}
		for _, m := range []map[string]any{a[i].Metadata, b[i].Metadata} {
			for key := range m {
				if !allowed(key) && !reflect.DeepEqual(a[i].Metadata[key], b[i].Metadata[key]) {
					return false
				}
			}
		}
	}
	return true
}

// tableDifferences lists the differences between two versions of a table's metadata: first the members of the action,
// by name, then the table properties, in alphabetical order.
func tableDifferences(was, now *action.Metadata) []Difference {
	if was == nil {
		was = &action.Metadata{}
	}
	var diffs []Difference
	add := func(field, was, now string) {
		if was != now {
			diffs = append(diffs, Difference{field, was, now})
		}
	}
	add("id", was.ID, now.ID)
	add("name", textOf(was.TableName), textOf(now.TableName))
	add("description", textOf(was.Description), textOf(now.Description))
	add("format", formatOf(was.Format), formatOf(now.Format))
	add("schemaString", was.SchemaString, now.SchemaString)
	add("partitionColumns", jsonOf(was.PartitionColumns), jsonOf(now.PartitionColumns))
	add("createdTime", numberOf(was.CreatedTime), numberOf(now.CreatedTime))
	add("unknown members", membersOf(was.Fields), membersOf(now.Fields))

	keys := maps.Clone(was.Configuration)
	if keys == nil {
		keys = map[string]string{}
	}
	maps.Copy(keys, now.Configuration)
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		before, had := was.Configuration[key]
		after, has := now.Configuration[key]
		if before != after || had != has {
			diffs = append(diffs, Difference{key, before, after})
		}
	}
	return diffs
}

func textOf(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

func numberOf(n *int64) string {
	if n == nil {
		return ""
	}
	return strconv.FormatInt(*n, 10)
}

// formatOf returns the same text for formats that mean the same. Programs leave out what is the default.
func formatOf(f action.Format) string {
	f.Provider = cmp.Or(f.Provider, "parquet")
	if f.Options == nil {
		f.Options = map[string]string{}
	}
	if len(f.Fields) == 0 {
		f.Fields = nil
	}
	return jsonOf(f)
}

func jsonOf(v any) string {
	if r := reflect.ValueOf(v); r.Kind() == reflect.Slice && r.Len() == 0 {
		return "[]" // nil or empty
	}
	return operation.JSON(v)
}

func membersOf(fields []action.Field) string {
	var b bytes.Buffer
	for _, f := range slices.SortedFunc(slices.Values(fields), func(a, b action.Field) int {
		return strings.Compare(a.Name, b.Name)
	}) {
		b.WriteString(f.Name + "=" + string(f.Value) + " ")
	}
	return strings.TrimSpace(b.String())
}

// rowTrackingDomain holds row tracking's high-water mark. Both sides may move it: see rebaseRowIDs.
const rowTrackingDomain = "delta.rowTracking"

// checkDomains looks for a metadata domain that the winner wrote and the loser read or writes.
func checkDomains(t *candidate, w *winner) error {
	for _, d := range w.Domains {
		if d.Domain == rowTrackingDomain {
			continue
		}
		if slices.Contains(t.txn.ReadDomains, d.Domain) || t.writesDomain(d.Domain) {
			f := t.conflict(w, ConcurrentTransaction, DomainChanged)
			f.Domain = d.Domain
			return f
		}
	}
	return nil
}

func (t *candidate) writesDomain(name string) bool {
	return slices.ContainsFunc(t.actions, func(a action.Action) bool {
		d, ok := a.(*action.DomainMetadata)
		return ok && d.Domain == name
	})
}
