package definition

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/delta/clusterby"
	"github.com/deltaskip/deltaskip/internal/delta/property"
	"github.com/deltaskip/deltaskip/schema"
)

// Restore takes over the schema, the properties and the clustering columns of an earlier version. What records the
// table's past stays: the protocol, the ids that columns have had, the values that identity columns have had, and
// since when commits have timestamps. So does the trust in Spark, which is about today's writers. The caller adds the
// files, and the parameters and metrics of the operation.
func (d *Draft) Restore(then *deltalog.Head) error {
	now, m := d.txn.Metadata, copyOf(then.Metadata)
	m.ID, d.metadata = now.ID, m
	d.features = slices.Clone(then.Protocol.WriterFeatures)
	if m.Enabled(property.RowTracking) && !slices.Contains(d.txn.Protocol.WriterFeatures, "rowTracking") {
		return invalid("version %d has row tracking, which was dropped since", then.Version)
	}
	if greatestID(now) > greatestID(m) {
		m.Configuration[maxColumnID] = strconv.Itoa(greatestID(now))
	}
	takeProperties(m, now, protectedBefore)
	takeProperties(m, now, catalogTableID)
	takeProperties(m, now, property.TrustSpark)
	if d.inCatalog() {
		takeProperties(m, now, inCommitTimestamps)
	}
	if m.Enabled(inCommitTimestamps) {
		takeProperties(m, now, timestampsSince)
	}
	cluster, err := clusterby.Columns(then.Domains)
	if err != nil {
		return err
	}
	d.setCluster(cluster)
	d.describe("RESTORE", nil)
	return d.keepIdentityMarks()
}

// keepIdentityMarks keeps identity columns from giving out values again.
func (d *Draft) keepIdentityMarks() error {
	const mark, step = "delta.identity.highWaterMark", "delta.identity.step"
	table, err := parse(d.metadata)
	if err != nil {
		return err
	}
	number := func(f *schema.Field, key string) (int64, bool) {
		n, err := strconv.ParseInt(fmt.Sprint(f.Metadata[key]), 10, 64)
		return n, err == nil
	}
	changed := false
	for _, f := range table.Fields {
		by, isIdentity := number(f, step)
		i := slices.IndexFunc(d.table.Fields, func(g *schema.Field) bool { return g.PhysicalName == f.PhysicalName })
		if !isIdentity || i < 0 {
			continue
		}
		old, had := number(f, mark)
		if now, has := number(d.table.Fields[i], mark); has && (!had || now != old && now > old == (by > 0)) {
			f.Metadata[mark], changed = now, true
		}
	}
	if changed {
		d.metadata.SchemaString, err = schema.Format(table.Fields)
	}
	return err
}
