// Package silence drives every public call on a store that leaves requests without an answer. The tests here use the
// simulated bucket in a bubble of testing/synctest. Those of module cloud use servers behind a proxy.
//
//	Calls × Kinds of silence × each request of the call ──► Play ──► compare with a run that had no silence
//
// A run opens a table, lets another process commit, and makes the call. Then it checks:
//
//  1. The call ends in time: by its deadline, or by itself if a single request is silent.
//  2. A call that succeeds has the answer and the effect of the undisturbed run. One that fails has no effect, and one
//     with an unknown outcome has the effect that Resolve reports. A request that lands later doesn't change that.
//     The store keeps every file that a commit names.
//  3. The next call works, and Close returns in its stated time.
//
// group_test.go does the same for the members of a conflict.GroupCommitter, in one process and in two.
// host_test.go plays the calls on a store that panics, refuses requests, or needs the values of its contexts.
// The flag -every-case, with -run, plays the cases that a full run leaves out for their number.
package silence
