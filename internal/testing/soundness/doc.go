// Package soundness tests that no form of a read is clear if a live row of a winner matches it.
//
// The test shares no logic with the engine. It writes its own data files and statistics, and needs no SQL evaluator:
// values come from ascending lists, so comparing two values means comparing their ranks. For more cases, run
//
//	go test ./internal/testing/soundness -tables 1000
package soundness
