package objects

import (
	"context"
	"io"

	"github.com/deltaskip/deltaskip/logstore"
)

// A Backend sends the requests to one vendor's store. Names are keys of the bucket. Errors are the vendor's errors, and
// wrap the errors of this package and of logstore that apply.
type Backend interface {
	Traits() Traits
	// List returns one page of a listing.
	List(ctx context.Context, q Query) (Page, error)
	Stat(ctx context.Context, key string) (logstore.Entry, error)
	// Tail returns the last n bytes of an object, or all of a smaller one. It returns no bytes if that takes more than
	// one round trip.
	Tail(ctx context.Context, key string, n int64) ([]byte, logstore.Entry, error)
	// Read returns n bytes starting at offset, or fewer at the object's end. If n is negative, it returns everything
	// from offset on. It fails if etag is set and differs from the object's ETag.
	Read(ctx context.Context, key string, offset, n int64, etag string) (io.ReadCloser, logstore.Entry, error)
	// Put writes an object by one request, which the vendor's library must not repeat. The ETag may be empty.
	Put(ctx context.Context, key string, data []byte, c Condition) (etag string, err error)
	// Begin starts to write an object in parts. ctx lasts as long as the upload.
	Begin(ctx context.Context, p Plan) (Parts, error)
	Delete(ctx context.Context, key string) error
	// Encryption is that of [storekind.Encrypter].
	Encryption(ctx context.Context, key string) (string, error)
}

// Traits are the differences between stores that a [Folder] has to know.
type Traits struct {
	Unordered bool // listings are not in the order of the keys' bytes
	// ReadsEarly means that unread responses wait in their connections. With HTTP/2 they are put on the heap instead.
	ReadsEarly      bool
	SparkOverwrites bool // see [logstore.Overwritable]
	// Streams means that an upload takes one part after the other, and repeats its own requests.
	Streams bool
	// Chunks means that the vendor's library copies the parts to a buffer of its own, and sends that as a whole.
	Chunks bool
	// EqualParts means that all parts but the last must have one size, so they never grow.
	EqualParts bool
}

// A Condition says whether a write may replace an object.
type Condition uint8

// The conditions.
const (
	Always Condition = iota
	IfAbsent
)

// A Query asks for a page of the objects in a folder.
type Query struct {
	Prefix     string // of the keys; empty, or ends with a slash
	Deep       bool   // include subfolders
	StartAfter string // a key, or empty; the page may omit this object and all objects before it
	Token      string // Next of the page before; empty for the first page
}

// A Page is a part of a listing.
type Page struct {
	Files []logstore.Entry
	// Folders has the prefixes of the subfolders that a deep listing leaves to the caller.
	Folders []string
	Next    string // empty on the last page
}

// A Plan describes an object that will be written in parts.
type Plan struct {
	Key string
	// ID is random. The object gets it as its metadata [UploadIDKey], by which a writer recognizes its own object
	// after a lost response.
	ID            string
	Unconditional bool // the condition of Finish will be Always
	Repeated      bool // an earlier call of Begin has failed
	ChunkBytes    int  // size of the library's buffer, if the store has the trait Chunks
}

// UploadIDKey is the name of the metadata that has the ID of a [Plan]. Azure allows no hyphen in it, and some proxies
// drop headers with an underscore.
const UploadIDKey = "deltaskipupload"

// Parts is an object that is being written in parts. It appears in the bucket as a whole.
type Parts interface {
	// Send writes a part. Numbers start at 1. Unless the store has the trait Streams, calls are concurrent, also
	// for one number, and repeated after errors that match [ErrLater].
	Send(ctx context.Context, number int, data []byte) error
	// Finish creates the object. Its errors are those of Put. It may be called again unless the error matches
	// [ErrSpent].
	Finish(ctx context.Context, c Condition) error
	// Landed reports whether the object that has the key now was created by this upload.
	Landed(ctx context.Context) (bool, error)
	// Release deletes what the upload has left in the store, except for the finished object. It ends every upload, and
	// is repeated after errors that match [ErrLater].
	Release(ctx context.Context) error
}
