package colstats

import (
	"strings"

	"github.com/deltaskip/deltaskip/internal/delta/operation"
)

// This file decides how far to trust a writer's statistics. A fault in one released writer casts doubt on every file
// whose writer is unknown, and that is every file in a checkpoint. [TrustOf] knows writers without a fault.
//
//	statistic            writer and fault                           consequence
//	null count           delta-rs up to 1.6.1 counts the NULL       no proof about NULL for a top-level column of such a
//	                     entries of a map or list under the names   name, if the table has or had maps or lists: see
//	                     key, value, item or element                statsname.SharesNullCount
//	all of a column      Daft, and delta-rs with PyArrow, write     missing if the statistics have no object "a": see
//	named "a.b"          those of the field b in a struct a there   dropDotted
//	null count of a      delta-rs, and Delta on Spark if it reads   no proof about NULL
//	list or map          a footer, count empty ones too
//	all bounds           Delta on Spark if it reads a footer:       missing: see FromFooter
//	                     they don't cover NaN, unsigned numbers,
//	                     far dates, and row groups without bounds
//	null count equal     no known writer; but if the file has       no proof about NULL; the bounds are used
//	to numRecords        bounds too, the count is another column's
//	null count of 0      delta-rs 1.8.0 logs it, without bounds,    no proof about NULL without a bound, for any
//	                     for a column without Parquet statistics    type: see unfoundedZeros
//	decimal minimum      delta-go logs it unscaled, and logs no     missing if the maximum is missing
//	                     maximum
//	decimal bounds       delta-rs rounds them to doubles            widened by the rounding error: see slack
//	bounds of            delta-rs 1.3.0 to 1.6.6 cuts them to the   a bound at the end of that range is missing: see
//	decimal(19…38, 0)    range of a 64-bit integer                  saturated
//	float bounds         most writers ignore NaN                    NaN may occur outside any bounds: see closeFloats
//	bounds of            delta-rs before 0.18 multiplies them by a  widened by that power, if both bounds are
//	decimal(19…35, s)    power of 256                               multiples of it: see multiplier
//	string maxima        Delta on Spark before 3.3 ends truncated   raised above everything with the same start: see
//	                     ones with U+FFFD, which isn't the          raisedMax
//	                     greatest character
//
// The last row applies to every writer, because a file may be older than the commit that adds it.

// A Trust is a set of faults that statistics are known not to have. The zero Trust is for statistics of any writer.
type Trust uint8

const (
	// NaNCounts means that NaN counts for the maximum, as the greatest number in Spark's order.
	NaNCounts Trust = 1 << iota
	// ExactDecimals means that bounds of decimals are neither rounded nor truncated.
	ExactDecimals
	// OwnNulls means that a column's null count is the number of rows in which that column is NULL, also for lists and
	// maps, and in a file without bounds.
	OwnNulls

	// FullTrust is all of the above.
	FullTrust = NaNCounts | ExactDecimals | OwnNulls

	// BooleanBounds means that bounds of booleans are right. They cost two bits for each file, so a batch then has them
	// for each boolean column of its layout, whatever Demand.Bounds is.
	BooleanBounds Trust = OwnNulls << 1
)

// trusted lists the writers whose statistics are known to lack certain faults. It identifies them by the start of their
// engineInfo, and by a text that it contains.
//
// The version of delta-rs rules out no other fault: Daft and others commit through delta-rs, under its name, with
// statistics of their own. Databricks, Trino and Delta Kernel have not been examined.
var trusted = []struct {
	begins, contains string
	trust            Trust
}{
	// All versions of Delta on Spark compute statistics with Spark's own min and max over the rows being written. If
	// they take them from a file's footer instead, the statistics show it: see FromFooter.
	{"Apache-Spark/", " Delta-Lake/", FullTrust},
	// delta-rs takes the bounds of booleans from the Parquet footer, and its own conflict check relies on them. Unlike
	// numbers and strings, they leave nothing to round or to truncate.
	{"delta-rs:", "", BooleanBounds},
}

// TrustOf returns what is known about statistics that a commit computed itself, given the engineInfo and operation of
// its commitInfo. This applies to adds with dataChange true and without a deletion vector. Other adds may have the
// statistics of another writer.
func TrustOf(engineInfo, operationName string) Trust {
	if operation.TakesOverFiles(operationName) {
		return 0
	}
	for _, w := range trusted {
		if strings.HasPrefix(engineInfo, w.begins) && strings.Contains(engineInfo, w.contains) {
			return w.trust
		}
	}
	return 0
}

// trust returns the trust in the statistics of all files, and in those that their own commit computed.
func (o Options) trust() (all, own Trust) {
	all, own = o.Trust, o.OwnTrust
	switch o.NaN {
	case NaNOrdered:
		all |= NaNCounts | ExactDecimals
	case NaNOrderedIfOwn:
		own |= NaNCounts | ExactDecimals
	}
	return all, own | all
}
