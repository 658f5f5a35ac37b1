package base

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"os"
	"strings"
	"unicode/utf8"

	"github.com/goccy/go-json"
	pretty "github.com/jedib0t/go-pretty/v6/table"
	"github.com/jedib0t/go-pretty/v6/text"
	"golang.org/x/term"

	"github.com/deltaskip/deltaskip/internal/value/lazy"
)

// PrintJSON writes v as one line.
func PrintJSON(w io.Writer, v any) error {
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	return enc.Encode(v)
}

// Buffered calls fn with a buffered writer onto w and flushes it, whatever fn returns.
func Buffered(w io.Writer, fn func(*bufio.Writer) error) error {
	buf := bufio.NewWriterSize(w, 1<<16)
	err := fn(buf)
	return cmp.Or(err, buf.Flush())
}

// Width is how many columns text may take. [FitWidth] sets it to the width of the terminal, if there is one.
var Width = 100

// MinWidth is the width below which text is no longer wrapped to fit.
const MinWidth = 40

// Wrap writes text in lines of up to width columns, after indent spaces, and where a line goes on, hanging more. Words
// that are longer stay whole: a path that is cut cannot be copied.
func Wrap(w *bufio.Writer, indent, hanging int, text string) {
	wrapWords(w, indent, hanging, strings.Split(OnOneLine(text), " "))
}

// CodeWord matches a word of SQL or Python. Quoted text belongs to its word, whatever it contains.
var CodeWord = lazy.Regexp(`(?s)(?:'(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*"|` + "`[^`]*`" + `|[^ ])+`)

// WrapCode is like wrap, for code that people paste. It never breaks or changes a quoted value or name.
func WrapCode(w *bufio.Writer, indent int, code string) {
	wrapWords(w, indent, 2, CodeWord().FindAllString(code, -1))
}

func wrapWords(w *bufio.Writer, indent, hanging int, words []string) {
	column := 0
	for i, word := range words {
		n := utf8.RuneCountInString(word)
		switch {
		case i == 0:
			column = indent
			w.WriteString(strings.Repeat(" ", indent))
		case column+1+n > Width:
			column = indent + hanging
			w.WriteString("\n" + strings.Repeat(" ", column))
		default:
			column++
			w.WriteByte(' ')
		}
		w.WriteString(word)
		column += n
	}
	w.WriteByte('\n')
}

// Coloured calls write, and colours what it writes if output goes to a terminal that wants colours. See
// https://no-color.org.
func (a *App) Coloured(w *bufio.Writer, c text.Color, write func()) {
	if os.Getenv("NO_COLOR") != "" || os.Getenv("TERM") == "dumb" || !IsTerminal(a.Raw) {
		write()
		return
	}
	escape := func(sequence string) {
		_ = w.Flush() // w keeps the error
		_, _ = io.WriteString(a.Raw, sequence)
	}
	escape(c.EscapeSeq())
	write()
	escape(text.Reset.EscapeSeq())
}

func IsTerminal(w io.Writer) bool {
	f, isFile := w.(*os.File)
	return isFile && term.IsTerminal(int(f.Fd()))
}

// FitWidth makes text as wide as the terminal that a file is. For other files it does nothing.
func FitWidth(f *os.File) {
	if columns, _, err := term.GetSize(int(f.Fd())); err == nil && columns > 0 {
		Width = max(columns, MinWidth)
	}
}

// Count says how many there are of a thing: "1 file", "3 files". Without a plural it ends in s.
func Count[N ~int | ~int64](n N, one string, many ...string) string {
	switch {
	case n == 1:
		return "1 " + one
	case len(many) > 0:
		return fmt.Sprint(n, " ", many[0])
	}
	return fmt.Sprint(n, " ", one, "s")
}

// NewTable returns a table for text output: columns apart by spaces, a line under the header, nothing else.
func NewTable() pretty.Writer {
	t := pretty.NewWriter()
	style := pretty.StyleLight
	style.Options = pretty.Options{SeparateHeader: true, SeparateFooter: true}
	style.Box.PaddingLeft, style.Box.PaddingRight = "", "  "
	style.Format.Header = text.FormatDefault
	style.Format.Footer = text.FormatDefault
	t.SetStyle(style)
	t.SuppressTrailingSpaces()
	return t
}
