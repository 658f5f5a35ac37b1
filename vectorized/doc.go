// Package vectorized is for programs that need the files of a Delta table that may match a predicate, such as query
// planners. It yields only paths. To read these files, you also need their deletion vectors: call conflict.ListFiles.
// To read rows, or to check a transaction for conflicts, use package deltaskip or conflict instead.
//
// Call [CompileSQL] with the table's schema, and then [Program.Survivors] with the statistics of its files:
//
//	program, err := vectorized.CompileSQL(table, []string{"day = DATE '2026-01-31' AND id < 50"}, vectorized.Options{})
//	if err != nil {
//		return err
//	}
//	batches := snapshot.Batches(ctx, program.Layout(), deltalog.BatchOptions{Prune: program.Prune(), Paths: true})
//	for file, err := range program.Survivors(ctx, batches) {
//		if err != nil {
//			return err
//		}
//		fmt.Println(file.Path)
//	}
//
// The example of [Program.Survivors] also opens the snapshot and gets its schema. For adds that you already hold, use
// [colstats.Batches].
//
// A file is left out only if its statistics or partition values prove that no row matches. After an error, any file may
// match. [Program.First] stops at the first survivor, and [Program.Scan] returns bitmaps. [Program.Why] explains why a
// file was kept, [Program.Unusable] lists the conditions that can't skip files, and [Program.String] prints the plan.
//
// # An example
//
// A table is partitioned by p. A read is a predicate, and a file survives if one of the reads may match it:
//
//	read 0:  p = 1 AND id < 50
//	read 1:  p = 2 AND id >= 100
//
// The log has each file's partition value, and usually the minimum and maximum of id. So compiling turns each condition
// on a row into a condition on a file, which is true if some row may match:
//
//	on a row     on a file
//	p = 1        the partition value is 1
//	id < 50      min(id) < 50, or the minimum is unknown
//	id >= 100    max(id) >= 100, or the maximum is unknown
//
// [Program.Eval] computes each of the four conditions for many files at once, as a bitmap. It joins the two of a read
// by AND, and only then the reads by OR:
//
//	file  p  id              p = 1  id < 50  read 0    p = 2  id >= 100  read 1    result
//	a     1  100 … 200       yes    no       no        no     yes        no        skipped
//	b     1  no statistics   yes    may      may       no     may        no        kept
//	c     2  0 … 99, wide    no     may      no        yes    no         no        skipped
//	d     2  90 … 110        no     no       no        yes    may        may       kept
//
// File a has the partition of read 0 and the ids of read 1. No read has seen its rows, although it matches
// (p = 1 OR p = 2) AND (id < 50 OR id >= 100). File b proves nothing about id, so only its partition could exclude it.
// File c has a deletion vector, and its bounds are wide: the rows with the ids 0 and 99 may be gone. But no row lies
// outside the bounds, so they still exclude the file. File d survives because it may have a row with id >= 100.
//
// The example TwoReads runs this.
package vectorized

// From reads to a plan
//
// P_i is the part of read i over partition columns, and D_i is the rest.
//
//	reads ──► P_i AND D_i ──► nodes ──► plan: AND / OR over leaves, one bit per file
//	                                      │      step        a column's range meets a set of values   kernels
//	                                      │      batch       columns' ranges meet a row of values     search
//	                                      │      expression  anything else                            package lanes
//	colstats.Batch ── chunks of 4096 ─────┴──► Result{Partition, May}, verdicts ──► First, Scan
//
// intern.go makes the nodes, plan*.go plans them, program.go joins the reads, and exec.go runs the result.
// verdicts.go plans the verdict All. strategy.go chooses how each leaf is evaluated, and print.go shows that.
//
// For a boolean expression e and a file, there are three questions: may e be TRUE, FALSE or NULL for some row? (See
// tri.) A file is kept if and only if the OR of the reads may be TRUE. The verdict is All if that OR can't be FALSE or
// NULL. A plan computes only the answers that its root needs: NOT swaps TRUE and FALSE for its argument, and IS NULL
// needs only whether its argument may be NULL.
//
// Every expression over one column is a step function of the column's value (see step). So each question about it is
// whether [lower, upper] intersects a union of intervals. All types here are totally ordered, so the kernels only need
// one comparison: is a bound less than a constant?
//
// The scalar evaluator computes with ranges of values instead (see valueSet). It evaluates exact values with
// [predicate.Eval], and monotonic functions at the ends of a range. It computes the steps at compile time. Package
// lanes applies the same rules to all other expressions, for 64 files at once, and leaves only the doubtful files to
// the scalar evaluator (expression.go). That can also evaluate a whole plan, as the reference for tests of the kernels.
//
// Speed:
//
//   - Memory bandwidth limits a range over batches, so wider vectors and prefetching gain nothing. Lower bounds, upper
//     bounds and their bitmaps are handled in one pass.
//   - Strings and decimals are compared by 64 bits after their common start. Only equal keys need the values
//     (edges_keyed.go).
//
// Invariants:
//
//  1. A cleared bit is a proof. Bits are set for everything that is missing, unknown, undecidable, or fails to
//     evaluate.
//  2. Results do not depend on the size of batches, on zone maps, on the number of workers, or on earlier uses of a
//     Scratch.
//  3. Kernels and reference return the same bits for every plan and all facts.
//  4. Knowing less about a file can only set more bits. An additional read can also only set more bits, except for
//     files without rows: these are recognized by missing bounds, and the additional read may be the first one that
//     needs the bounds.
//  5. Predicates of different reads are never combined: P_1 AND D_2 does not keep a file.
//  6. Programs are immutable. Evaluation by kernels allocates only memory that later evaluations reuse: in the
//     Scratch, or in the batch.
//  7. Panics never leave the package, and no goroutine outlives the call that started it.
//  8. If each read limits a column to a few ranges, and each file meets few of these, the work grows with the number of
//     reads plus the number of files.
