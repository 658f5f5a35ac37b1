// Package bounds keeps the facts about a column of many files in memory, and searches them.
//
// A [Column] has the facts in log order. That order says nothing about the values, because Spark sorts a checkpoint by
// path. So [Chunked.WithTree] also lists the files by their lower bounds, and builds a packed R-tree of one dimension
// over that list. Each node is a hull: it has the facts of one imaginary file with the rows of all files below it.
// One tree covers all chunks, because each chunk has files from the whole range of values.
//
//	hulls     [0 … 59]                                [60 … 99]
//	hulls     [0 … 19]            [20 … 59]           [60 … 79]           [80 … 99]
//	bounds    [0 … 9] [10 … 19]   [20 … 59] [30 … 39] [60 … 69] [70 … 79] [80 … 89] [90 … 99]
//	file      5       2           7         0         3         6         1         4
//
// [Search] runs a program on the hulls as it would on files, and descends into the hulls that may match. So the tree
// serves every predicate that statistics serve, and this package knows nothing about predicates.
//
// Invariants:
//
//  1. A hull proves only what is proven for each file below it. So Search finds the same files with and without trees.
//     But as with pruning, a partition predicate raises no error for a file that a tree excludes.
//  2. Columns are immutable, and their memory belongs to the garbage collector.
package bounds
