// Package lookup reads a few rows by their keys, for many callers at once.
//
// Less than half of the time of a single lookup goes into its pages. The rest is the same for any number of keys:
// choosing files, opening them, and setting up their columns. So when many lookups are under way, those that wait
// together become one:
//
//	Call ──► Queue ──► a group: one set of keys ──► search of each file ──► read ──► each Call gets slices
//
// Package scan makes the calls. Read [Queue.Do], and then group.run. A few groups run at once, each in a lane, and the
// next group grows while it waits for a free lane.
//
// The calls of a group wait for its slowest file. A request that hangs delays them until the store gives up on it.
// Other calls go on, because such a group loses its lane.
//
// Invariants:
//
//  1. A call gets from its group exactly the rows that it would find alone, or nothing. It never gets the group's
//     error: it then looks by itself, and so does every call of a group whose rows are too many to hold.
//  2. A group has calls for one version and the same columns. It reads nothing after its last call has left.
//  3. Calls share the buffers of their rows, but nothing that Arrow writes to while it reads them.
package lookup
