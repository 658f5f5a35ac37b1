// Package fileline has what the two parsers of adds and removes share: action.Parse, and the scanner colstats.Line.
// Package bridge can't connect them, because it imports package action.
package fileline

// MaxPathBytes limits the length of a path in the log, so that the paths of a batch fit in an Arrow array. It is far
// more than stores allow.
const MaxPathBytes = 16 << 10

// Parse is set by package action. It returns the result of action.Parse if a colstats.Line would accept the text, too.
// It returns nil after an error, and if in doubt.
var Parse func(text []byte) (action any)
