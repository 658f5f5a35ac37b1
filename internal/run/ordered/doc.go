// Package ordered processes the items of a stream in parallel and returns the results in the order of the items.
//
//	source ──► item 0 ──► worker ──┐
//	           item 1 ──► worker ──┼──► result 0, result 1, …   a bounded window of items is in progress or waiting
//	           item 2 ──► worker ──┘
//
// Invariants:
//  1. Results have the order of the source, regardless of the number of workers.
//  2. When the loop over the results ends, even early, all goroutines that it started have ended.
//  3. Iteration stops after the first error, in the order of the source.
//  4. Every item that the source yields without an error is processed once, even if yield returns false. So a source
//     never releases what it has yielded.
package ordered
