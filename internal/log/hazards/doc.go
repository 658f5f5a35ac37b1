// Package hazards records what a writer can learn only from the commits themselves: the VACUUMs of other engines,
// pauses, changes of the retention, and writers that may overwrite commits. The state of a version shows none of these.
//
// Committers and indexes skip commits when they are far behind, so a [Record] also knows which versions nobody has
// read. They pass each commit that they read to the record of their log, so that none has to be read twice.
//
//	the log   0 … 40   41 42 43   44 … 97   98 99
//	          gap      seen       gap       seen
//
// Invariants:
//
//  1. Each version has been seen, is in a gap, or is after the newest one that the record knows.
//  2. A question about some versions treats those after the newest known one as a gap.
package hazards
