// Package jsonscan locates values in JSON text without building a tree.
//
//	{"add":{"path":"a","size":1}}
//	       ^-- Object calls back with key "path", value span [15,18), key "size", …
//
// Callers need spans of the original bytes. They write unknown fields back unchanged, keep every digit of numbers, and
// parse statistics only if a predicate needs them.
//
// The package has two layers. The Skip functions (scan.go) walk the text and say where it is wrong. Package colstats
// calls them directly, because it also reads statistics inside the string that contains them. [Text], [Value],
// [Object], [Members] and [Array] (jsonscan.go) call them for everybody else, and return errors with a reason.
//
// Documents that are decoded as a whole, such as schemas, are read by goccy/go-json. Package txnfile uses
// encoding/json, whose errors say which type of value a user should have written.
//
// Invariants:
//  1. It accepts exactly the texts of RFC 8259, with two restrictions: nesting is limited to [MaxDepth], and strings
//     must be valid UTF-8. [Value] accepts an escaped half of a surrogate pair, but [Unquote] rejects it.
//  2. An error is an [*Error] with the offset of the first byte that can't continue the text.
//  3. Only Unquote, Unescape and keys with escapes allocate memory.
package jsonscan
