// Package refusals plays days of writes and maintenance in simulated time, on a store that refuses one kind of request
// for one file or one folder, for good. Such a refusal must cost only what was refused.
//
// The flag -seeds plays more stories, -days longer ones, and RAPID_SEED chooses others.
package refusals
