// Package chart writes charts as HTML pages and as SVG pictures. The pages work without a network, because they contain
// the chart library (Apache ECharts 5.6.0, see echarts/LICENSE).
//
// Data from a table, such as paths, values and column names, may be hostile. It enters a page only as JSON with escaped
// angle brackets, and the document only as text. For this reason the package calls the chart library directly, and
// doesn't use a Go package that inserts such strings into the page's script.
package chart

import (
	"cmp"
	"embed"
	"fmt"
	"html/template"
	"io"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/goccy/go-json"
)

//go:embed echarts/echarts.min.js page.html common.js ranges.js timeline.js
var files embed.FS

// Ranges holds the value ranges of a table's files, by column.
type Ranges struct {
	Title string `json:"title"`
	// Conclusion is the answer that the chart shows, as a sentence. It stands above the title. It is empty without a
	// predicate; then the conclusion of the column takes its place.
	Conclusion string   `json:"conclusion"`
	Note       string   `json:"note"`  // shown below the title
	Files      int      `json:"files"` // number of files in the table
	Every      int      `json:"every"` // the chart shows one file in Every; 0 means 1
	Paths      []string `json:"paths"` // of the displayed files
	Columns    []Column `json:"columns"`
	// Verdicts reports for each file how many rows match Where: None, Some or All. It is nil without a predicate.
	Verdicts []string `json:"verdicts"`
	Where    string   `json:"where"`
}

// A Column holds the ranges of one column. Positions on its axis are numbers, times in milliseconds, or indexes into
// Labels.
type Column struct {
	Name       string   `json:"name"`
	Conclusion string   `json:"conclusion"` // what the ranges mean for a lookup, as a sentence
	Axis       string   `json:"axis"`       // value, time or place
	Unit       string   `json:"unit,omitempty"`
	Labels     []string `json:"labels,omitempty"`
	// Bars has the files with bounds first, then the files with only NULL, then the files without bounds.
	Bars []Bar `json:"bars"`
	// AllNull and Unbounded are the labels of the last two groups.
	AllNull   string `json:"allNull,omitempty"`
	Unbounded string `json:"unbounded,omitempty"`
}

// A Bar is the range of one file. Low and High are nil if the file has only NULL, or no bounds.
type Bar struct {
	File int      `json:"f"` // index into Paths
	Low  *float64 `json:"l"`
	High *float64 `json:"h"`
	Null bool     `json:"n,omitempty"` // every row is NULL
	Text string   `json:"t"`           // the range as text for people
}

// groups returns the number of bars with bounds, and the number of bars before the first one whose range is unknown.
func (c Column) groups() (bounded, known int) {
	for _, b := range c.Bars {
		if b.Low != nil && b.High != nil {
			bounded++
		}
		if b.Null {
			known++
		}
	}
	return bounded, bounded + known
}

// Timeline holds the commits of a table, and shows which of them raced.
type Timeline struct {
	Title      string `json:"title"`
	Conclusion string `json:"conclusion"` // stands above the title, unless it is empty
	Note       string `json:"note"`
	// Period names the time axis: the time zone and the dates; set by the Write functions.
	Period  string   `json:"period"`
	Commits []Commit `json:"commits"`
}

// period returns the first and last day of the commits, in UTC.
func (t Timeline) period() string {
	if len(t.Commits) == 0 {
		return ""
	}
	byTime := func(a, b Commit) int { return cmp.Compare(a.Time, b.Time) }
	day := func(c Commit) string { return time.UnixMilli(c.Time).UTC().Format(time.DateOnly) }
	first := day(slices.MinFunc(t.Commits, byTime))
	last := day(slices.MaxFunc(t.Commits, byTime))
	if first == last {
		return first + ", UTC"
	}
	return first + " to " + last + ", UTC"
}

// A Commit is one point of a timeline.
type Commit struct {
	Version   int64  `json:"v"`
	Time      int64  `json:"t"` // milliseconds since 1970
	Operation string `json:"o"`
	// Outcome is the result of a race in mode off: ok, avoidable, conflict or ?. It is empty if the commit didn't race,
	// and untold if the log doesn't say whether it did.
	Outcome string   `json:"r"`
	Read    int64    `json:"b"` // the version that the transaction read, if it raced
	Lines   []string `json:"d"` // text of the tooltip
}

// WriteRanges writes r as an HTML page.
func WriteRanges(w io.Writer, r Ranges) error { return write(w, r.Title, "ranges.js", r) }

// WriteTimeline writes t as an HTML page.
func WriteTimeline(w io.Writer, t Timeline) error {
	t.Period = t.period()
	return write(w, t.Title, "timeline.js", t)
}

func write(w io.Writer, title, script string, data any) error {
	page, err := template.ParseFS(files, "page.html")
	if err != nil {
		return err
	}
	library, err := files.ReadFile("echarts/echarts.min.js")
	if err != nil {
		return err
	}
	program, err := files.ReadFile("common.js")
	if err != nil {
		return err
	}
	drawing, err := files.ReadFile(script)
	if err != nil {
		return err
	}
	text, err := json.Marshal(data) // escapes <, > and &, so the data can't end the script element
	if err != nil {
		return err
	}
	text = []byte(visible(string(text), `\\u%04x`)) // in JSON, an escaped backslash
	return page.Execute(w, map[string]any{
		"Title": visible(title, `\u%04x`), "Library": template.JS(library),
		"Program": template.JS(append(program, drawing...)), "Data": template.JS(text),
	})
}

// visible writes characters that reverse the direction of text in the given format. In the name of a column, they could
// otherwise change how the sentence around it reads.
func visible(text, format string) string {
	reverses := func(r rune) bool { return unicode.Is(unicode.Bidi_Control, r) }
	if !strings.ContainsFunc(text, reverses) {
		return text
	}
	var out strings.Builder
	for _, r := range text {
		if reverses(r) {
			fmt.Fprintf(&out, format, r)
		} else {
			out.WriteRune(r)
		}
	}
	return out.String()
}
