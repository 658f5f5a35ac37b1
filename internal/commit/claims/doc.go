// Package claims keeps the files by which a writer asks others to wait. Package pacing explains why, and decides when.
//
// A claim is a small file that its writer renews. There is one rule: a writer waits for the claims whose names come
// before its own.
//
//	name in _delta_log/_deltaskip/claims      made by                                      holds
//	0-1-pause-v1-TIME-ID.LEASE                a pause                                      all versions
//	0-2-log-v1-TIME-ID.LEASE                  a commit that keeps losing races, a restore  all versions
//	TIME-ID.LEASE                             a change that keeps losing conflicts         changes that begin
//
// TIME is in microseconds, with 20 digits. LEASE is a duration such as 3000ms: a claim whose file hasn't changed for so
// long is that of a writer that died. The content only makes each renewal differ. Any other name with a lease counts by
// its place in the order, so later releases can add kinds, and the first release honors all of these in its changes.
//
// A writer watches a claim for its lease, unless the store's own times show that it is older: see stamp.go.
//
// A writer that may not delete lets the lease of its claim run out, and uses the file again for a later claim.
//
// Within a process, changes wait for a claim on rows only for a few of its attempts at a time. Claims on rows that have
// lost to other processes all take the place of the first.
//
// Busy writers list the claims now and then, while they work. A pause, or a restore that still loses, is also announced
// by a version, which each writer has to read before it can write the next.
//
//	Line    one for each committer      the claims of others
//	Claim   one for each wait           a claim of this process
//	Callers one for each committer      the calls in progress, of which the last waits for withdrawals
//
// Nothing here affects what is committed. Claims are advice, and errors of the store make them void. The exception is a
// pause, which lapses only if a listing shows that it wasn't renewed. So its holder knows of each lapse.
package claims
