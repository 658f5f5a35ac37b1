// Package upkeep says when the work that follows commits is worth its price, and what a table will cost in a month.
//
//	policy.go    when a version gets a checkpoint or a checksum file, and how often files expire
//	schedule.go  these rules for one writer, with its pauses after slow work
//	sample.go    what the recent commits of a table did
//	forecast.go  the files, bytes and requests that this load and these rules lead to
//	advice.go    the properties that would lower them
//
// The rules depend only on the log. So they hold for all writers of a table together, and for programs that commit
// once and end. Package maintenance does the work.
package upkeep
