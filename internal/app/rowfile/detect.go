package rowfile

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/deltaskip/deltaskip/internal/value/lazy"
)

// The first bytes of files.
const (
	parquetMagic     = "PAR1"
	arrowFileMagic   = "ARROW1\x00\x00"
	arrowStreamMagic = "\xff\xff\xff\xff"
	gzipMagic        = "\x1f\x8b"
	lfsPointerMagic  = "version https://git-lfs."
)

func begins(head []byte, magic string) bool { return bytes.HasPrefix(head, []byte(magic)) }

// namedJSON reports whether the name of a file, which may be compressed, stands for JSON.
func namedJSON(name string) bool {
	return ByExtension(strings.TrimSuffix(strings.TrimSuffix(name, ".gz"), ".zst")) == JSONL
}

var (
	arrayOfObjects = lazy.Regexp(`^\[\s*(?:\{|\]\s*$)`) // unlike a header such as [id],[name]
	laterObject    = lazy.Regexp(`\n[\s\[]*\{\s*"[^"\n]+"\s*:`)
	namesInAngles  = lazy.Regexp(`^<[^<>]+> *[,;|\t]`) // a header such as <title>,<year>
	// tableRule matches the line below the header of the format [Table].
	tableRule = lazy.Regexp(`^[^\n]*\n─[─ ]*\r?(?:\n|.?.?$)`)
)

const csvAdvice = ", or add --format csv if it is CSV"

// detect returns the format of input that begins with head. text is the same in UTF-8, without leading white space.
// Any text would pass for CSV of one column, so detect refuses what failed downloads and wrong commands leave.
func detect(head, text []byte, name string) (Format, error) {
	text = bytes.TrimLeft(text, "\ufeff") // a program has added a second byte order mark
	mediaType, _, _ := strings.Cut(http.DetectContentType(text), ";")
	// The library knows only some first tags, and XML only by its declaration.
	isMarkup := mediaType == "text/xml" || mediaType == "text/html" ||
		begins(text, "<") && bytes.Contains(text, []byte("</"))
	switch {
	case begins(head, parquetMagic) && bytes.ContainsAny(head, "\x00\x15"): // Thrift follows, and no name of a column
		return Parquet, nil
	case begins(head, arrowFileMagic), begins(head, arrowStreamMagic):
		return Arrow, nil
	case begins(text, "{"), arrayOfObjects().Match(text):
		return JSONL, nil
	case mediaType == "application/zip":
		return "", errors.New("it is a workbook or a ZIP archive: save the sheet as CSV, or unpack the archive")
	case isMarkup && !namesInAngles().Match(text):
		return "", errors.New("it is HTML or XML, perhaps the error page of a download: get the file again" + csvAdvice)
	case begins(text, lfsPointerMagic):
		return "", errors.New("it is only a pointer of Git LFS: get the file with git lfs pull")
	case begins(text, "```"):
		return "", errors.New("line 1 is a Markdown code fence: remove the lines with ```")
	case ByExtension(name).Binary() && !bytes.ContainsAny(text, delimiters):
		return "", fmt.Errorf("it begins with %.40q, and not like the format %s: get the file again"+csvAdvice,
			text, ByExtension(name))
	case namedJSON(name) && begins(text, "[") && !laterObject().Match(text):
		return JSONL, nil
	case namedJSON(name), laterObject().Match(text):
		return "", errors.New("line 1 is not JSON: remove the text before the first object" + csvAdvice)
	case tableRule().Match(text):
		return "", errors.New("it is a table for people: add --format arrow to the deltaskip read that wrote it, " +
			"or --format csv here if it is CSV")
	}
	return CSV, nil
}
