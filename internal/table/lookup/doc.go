// Package lookup reads a few rows by their keys, for one caller or for many at once.
//
// Less than half of the time of a single lookup goes into its pages. The rest is the same for any number of keys:
// choosing files, opening them, and setting up their columns. So when many lookups are under way, those that wait
// together become one:
//
//	Call ──► Queue ──► a group: one set of keys ──► search of each file ──► Read ──► each Call gets slices
//
// Invariants:
//
//  1. A call gets from its group exactly the rows that it would find alone, or nothing. It never gets the group's
//     error: it then looks by itself, and so does every call of a group whose rows are too many to hold.
//  2. A group has calls for one version and the same columns. It reads nothing after its last call has left.
package lookup
