// Package host handles what belongs to the program that links the library: the values of its contexts, such as spans
// and tenants, and the panics of its code.
//
// Invariants:
//  1. A request of one call has that call's values. Commits and work in the background have the values of the call that
//     opened the table. Other requests that calls share have those of the first call, and then those of the opening.
//  2. An event about a transaction has the values of its caller, whoever does the work.
//  3. The library's own values stay with the work that has set them.
package host
