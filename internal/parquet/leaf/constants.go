package leaf

import "github.com/deltaskip/deltaskip/internal/delta/nesting"

// This file has the numbers of parquet.thrift and of Thrift's compact protocol, which package encoder uses too.

// Magic is at both ends of a file.
const Magic = "PAR1"

// MaxDepth is the maximum nesting depth of structs and schemas. It ensures that levels fit a byte.
const MaxDepth = nesting.MaxInFile

// A ThriftType is a type of the compact protocol. The field header of a boolean contains its value as the type.
type ThriftType byte

// The types of Thrift.
const (
	ThriftStop ThriftType = iota
	ThriftTrue
	ThriftFalse
	ThriftByte
	ThriftI16
	ThriftI32
	ThriftI64
	ThriftDouble
	ThriftBinary
	ThriftList
	ThriftSet
	ThriftMap
	ThriftStruct
	ThriftUUID
)

// A Physical is the type in which a leaf stores its values.
type Physical uint8

// The physical types.
const (
	Boolean Physical = iota
	Int32
	Int64
	Int96
	Float
	Double
	ByteArray
	FixedLenByteArray
)

// A PageKind is parquet.thrift's PageType.
type PageKind uint8

// The kinds of pages.
const (
	DataPage PageKind = iota
	IndexPage
	DictionaryPage
	DataPageV2
)

// An Encoding is the form of values or levels in a page.
type Encoding uint8

// The encodings.
const (
	EncodingPlain                Encoding = 0
	EncodingPlainDictionary      Encoding = 2
	EncodingRLE                  Encoding = 3
	EncodingBitPacked            Encoding = 4
	EncodingDeltaBinaryPacked    Encoding = 5
	EncodingDeltaLengthByteArray Encoding = 6
	EncodingDeltaByteArray       Encoding = 7
	EncodingRLEDictionary        Encoding = 8
	EncodingByteStreamSplit      Encoding = 9
)

// A Codec is a compression of pages.
type Codec uint8

// The codecs.
const (
	CodecUncompressed Codec = iota
	CodecSnappy
	CodecGzip
	CodecLZO
	CodecBrotli
	CodecLZ4Hadoop // Spark's lz4; deprecated in favor of CodecLZ4Raw
	CodecZstd
	CodecLZ4Raw
)
