// Package cloud is for programs whose tables are in Amazon S3 or a compatible store, Google Cloud Storage, Azure Blob
// Storage or HDFS. Call [Open] with the table's URL, and pass the store to package deltaskip or conflict:
//
//	store, err := cloud.Open(ctx, "s3://bucket/path?region=eu-west-1")
//
// Each vendor's standard credential chain applies. This package links the libraries of all vendors. To link only one,
// or to pass your own client or credentials, import s3store, gcsstore, azurestore or hdfsstore instead.
//
// On S3, Delta on Spark overwrites the commits of other programs by default. Before both write to one table, give Spark
// a safe log store: see docs/stores.md. If that is S3DynamoDBLogStore, name its table in the URL (lock_table=…): see
// [LockTable].
package cloud

// Design notes
//
//	Open("s3://bucket/path?region=…") ──► s3store, gcsstore, azurestore or hdfsstore ──► Store
//
// Requests use the vendors' own libraries, for two reasons. Only HTTP statuses and conditions show whether a failed
// write took effect, and a common layer hides them. Also, names must be stored exactly as the log has them.
//
// Spark's S3DynamoDBLogStore doesn't let S3 decide which writer gets a version, but a table in DynamoDB. Where it is
// used, the URL names that table (lock_table=…), and commits follow Spark's protocol: see [LockTable].
//
// Invariants:
//
//  1. A commit is sent again only if the server has rejected it, so the libraries' retries are off. If the first
//     response were lost, a retry would report "exists already" for a write that succeeded. The caller knows the
//     transaction and decides what to do about a lost response.
//  2. A write fails with an error other than [logstore.ErrOutcomeUnknown] only if none of its requests has taken
//     effect, or ever will.
//  3. All other requests are repeated with backoff: reads, listings, deletes, and writes of other files. After a lost
//     response, a conditional write recognizes its own file: a small one by its contents, a large one by a random id
//     in its metadata.
//  4. With a lock table, the first entry of a version decides who has committed it. After that, writing never fails
//     with "exists" or as undone, unless a program without the lock table has created the commit's file.
//
// Sources: Amazon S3 User Guide, "How to prevent object overwrites with conditional writes"; Google Cloud Storage,
// "Request preconditions"; Azure Blob Storage, "Specify conditional headers for Blob service operations".
