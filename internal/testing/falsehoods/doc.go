// Package falsehoods tests one law: false statistics in the log may hide rows from a change or a query, but never make
// it take others. It also tests what that costs, and that missing files can still be deleted.
package falsehoods
