// Package released has the examples of earlier releases that have been rewritten since, one folder for each release.
// They stand for the programs that users wrote then, and must pass with today's library, so nobody updates them. Only
// names and paths differ from the originals, so that each release needs just one test binary. The exception is a test
// that also fails with its own release: it is mended, and the program is not.
//
// The listings in .ci/api prove that old programs compile. These tests check that they still do the same.
// The tests in this folder call the deprecated functions.
package released
