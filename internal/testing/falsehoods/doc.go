// Package falsehoods tests one law: false statistics in the log may hide rows from a change, but never make it take
// others. It also tests what that costs, and that unreadable files can still be deleted.
package falsehoods
