package cli

import (
	"encoding/json"
	"encoding/xml"
	"fmt"
	"html"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/internal/app/chart"
	"github.com/deltaskip/deltaskip/internal/app/cli/diagnose"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
)

// pageData returns what a page was made of.
func pageData(t *testing.T, file string, into any) {
	t.Helper()
	page, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	_, rest, found := strings.Cut(string(page), "<script>const data = ")
	data, _, closed := strings.Cut(rest, ";</script>")
	if !found || !closed {
		t.Fatal("the page has no data")
	}
	if err := json.Unmarshal([]byte(data), into); err != nil {
		t.Fatal(err)
	}
}

func TestStatsDrawsRanges(t *testing.T) {
	table := writeTable(t, sites(``, ``), lines(testAdd("b", 100, 199), testAdd("a", 0, 99), testAdd("wide", 0, 500),
		`{"add":{"path":"bare","partitionValues":{},"size":1,"modificationTime":1,"dataChange":true}}`))
	file := filepath.Join(t.TempDir(), "ranges.html")
	out, stderr, code := deltaskip(t, "stats", table, "--where", "id < 100", "--html", file)
	if code != exitDone || stderr != "" {
		t.Fatalf("exit %d: %s", code, stderr)
	}
	checkSays(t, out, "id < 100 keeps 3 of 4 files")
	var page chart.Ranges
	pageData(t, file, &page)
	if len(page.Columns) != 1 || page.Columns[0].Name != "id" || page.Columns[0].Axis != "value" ||
		page.Where != "id < 100" {
		t.Fatalf("%+v", page)
	}
	var got []string
	for _, b := range page.Columns[0].Bars {
		place := "nowhere"
		if b.Low != nil {
			place = fmt.Sprintf("%g-%g", *b.Low, *b.High)
		}
		got = append(got, page.Paths[b.File]+" "+place+" "+page.Verdicts[b.File])
	}
	if want := "[a 0-99 All wide 0-500 Some b 100-199 None bare nowhere Some]"; fmt.Sprint(got) != want {
		t.Errorf("%v, want %s", got, want)
	}
	if text := page.Columns[0].Bars[0].Text; text != "id in [0, 99], no NULL" {
		t.Errorf("hover says %q", text)
	}
}

// TestPageSaysItsConclusionFirst checks the sentences of a page and that it opens on the column of the predicate, even
// if no file has bounds for it.
func TestPageSaysItsConclusionFirst(t *testing.T) {
	var adds []string
	for i := range 40 { // each file has nearly all sites, and ids of its own
		adds = append(adds,
			fmt.Sprintf(`{"add":{"path":"f%d","partitionValues":{},"size":1,"modificationTime":1,"dataChange":true,`+
				`"stats":%q}}`, i,
				fmt.Sprintf(
					`{"numRecords":100,"minValues":{"id":%d,"site":"a%02d"},"maxValues":{"id":%d,"site":"z%02d"},`+
						`"nullCount":{"id":0,"site":0}}`, 100*i, i%20, 100*i+99, i%20)))
	}
	bare := `{"add":{"path":"bare","partitionValues":{},"size":1,"modificationTime":1,"dataChange":true}}`
	for _, tt := range []struct {
		name, table, where, conclusion, column, lookup string
	}{
		{"scattered", writeTable(t, sites(``, ``), lines(adds...)), "site = 'a00'",
			"site = 'a00' keeps 2 of 40 files (5.0 %)", "site",
			"A lookup of one value of site keeps 21 of 40 files on average; clustered by site, it would keep about 3"},
		{"clustered", writeTable(t, sites(``, ``), lines(adds...)), "id = 5",
			"id = 5 keeps 1 of 40 files (2.5 %)", "id",
			"A lookup of one value of id keeps 1 of 40 files on average"},
		{"some without bounds", writeTable(t, sites(``, ``), lines(append(adds, bare)...)), "id = 5",
			"id = 5 keeps 2 of 41 files (4.9 %)", "id",
			"A lookup of one value of id keeps 2 of 41 files on average, including 1 file without bounds"},
		{"none with bounds", writeTable(t, sites(``, ``), lines(bare)), "site = 'a'",
			"site = 'a' keeps 1 of 1 file (100 %)", "site",
			"site has no bounds that separate files"},
	} {
		file := filepath.Join(t.TempDir(), "ranges.html")
		if _, stderr, code := deltaskip(t, "stats", tt.table, "--where", tt.where, "--html", file); code != exitDone {
			t.Fatal(stderr)
		}
		var page chart.Ranges
		pageData(t, file, &page)
		if page.Conclusion != tt.conclusion || len(page.Columns) == 0 || page.Columns[0].Name != tt.column ||
			page.Columns[0].Conclusion != tt.lookup {
			t.Errorf("%s: %q, %+v", tt.name, page.Conclusion, page.Columns)
		}
	}
}

func TestStatsDrawsEveryKindOfAxis(t *testing.T) {
	file := filepath.Join(t.TempDir(), "ranges.html")
	if _, stderr, code := deltaskip(t, "stats", eventsTable, "--html", file); code != exitDone {
		t.Fatal(stderr)
	}
	var page chart.Ranges
	pageData(t, file, &page)
	axes := map[string]string{}
	for _, c := range page.Columns {
		axes[c.Name] = c.Axis
		for _, b := range c.Bars {
			if b.Low != nil && *b.Low > *b.High {
				t.Errorf("%s: %g is above %g", c.Name, *b.Low, *b.High)
			}
		}
		if c.Axis == "time" {
			if at := time.UnixMilli(int64(*c.Bars[0].Low)).UTC(); at.Year() != 2026 {
				t.Errorf("%s begins at %s", c.Name, at)
			}
		}
		if c.Axis == "place" && (len(c.Labels) == 0 || c.Labels[0] != "moved") {
			t.Errorf("%s: places %q", c.Name, c.Labels)
		}
	}
	if want := map[string]string{
		"id": "value", "site": "place", "at": "time", "amount": "value",
	}; fmt.Sprint(axes) != fmt.Sprint(want) {
		t.Errorf("axes %v, want %v", axes, want)
	}
	if page.Verdicts != nil {
		t.Errorf("verdicts without a predicate: %v", page.Verdicts)
	}
}

// TestStatsDrawsASample: of many files an even share is shown, and the page says so.
func TestStatsDrawsASample(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "log")
	if _, stderr, code := deltaskip(t, "gen", dir, "--adds", fmt.Sprint(diagnose.MaxCharted+2)); code != exitDone {
		t.Fatal(stderr)
	}
	file := filepath.Join(t.TempDir(), "ranges.html")
	if _, stderr, code :=
		deltaskip(t, "stats", dir, "--column", "id", "--where", "id < 100000", "--html", file); code != exitDone {
		t.Fatal(stderr)
	}
	var page chart.Ranges
	pageData(t, file, &page)
	if n := len(page.Paths); n != diagnose.MaxCharted/2+1 || len(page.Verdicts) != n ||
		len(page.Columns[0].Bars) != n || !strings.Contains(page.Note, "one file in 2") {
		t.Errorf("%d files, %d verdicts: %s", n, len(page.Verdicts), page.Note)
	}
	if page.Files != diagnose.MaxCharted+2 || page.Every != 2 {
		t.Errorf("the axis has %d files, and each bar stands for %d", page.Files, page.Every)
	}
	if _, stderr, code := deltaskip(t, "stats", dir, "--html", file); code != exitDone {
		t.Fatal(stderr)
	}
	pageData(t, file, &page)
	if n, columns := len(page.Paths), len(page.Columns); columns != 16 || n*columns > diagnose.MaxBars ||
		2*n*columns < diagnose.MaxBars {
		t.Errorf("%d files in %d columns", n, columns)
	}
}

func TestHistoryDrawsATimeline(t *testing.T) {
	file := filepath.Join(t.TempDir(), "history.html")
	if _, stderr, code := deltaskip(t, "history", racingTable(t), "--html", file); code != exitDone {
		t.Fatal(stderr)
	}
	var page chart.Timeline
	pageData(t, file, &page)
	var got []string
	for _, c := range page.Commits {
		got = append(got, fmt.Sprint(c.Version, c.Outcome))
	}
	if want := "[1 2 3avoidable 4? 5untold]"; fmt.Sprint(got) != want {
		t.Errorf("%v, want %s", got, want)
	}
	if want := "2 of 5 commits raced: 1 with a conflict that statistics avoid, 1 with an unknown outcome; not " +
		"known for 1"; page.Conclusion != want {
		t.Errorf("%q, want %q", page.Conclusion, want)
	}
	if !strings.HasSuffix(page.Period, ", UTC") {
		t.Errorf("the axis is named %q", page.Period)
	}
	if text := strings.Join(page.Commits[2].Lines, "\n"); !strings.Contains(text, "id < 50") ||
		!strings.Contains(text, "mode stats: no conflict") {
		t.Errorf("hover says %s", text)
	}
	for _, flag := range []string{"--html", "--svg"} {
		if _, _, code := deltaskip(t, "history", eventsTable, flag, file, "--txn-id", "x"); code != exitUsage {
			t.Errorf("%s: exit %d", flag, code)
		}
	}
}

// TestPictures: both pictures are XML and say what they show.
func TestPictures(t *testing.T) {
	file := filepath.Join(t.TempDir(), "picture.svg")
	for _, tt := range []struct {
		args []string
		says []string
	}{
		{[]string{"stats", eventsTable, "--where", "id < 1500", "--svg", file},
			[]string{
				"Ranges of the files of", "3 files", "Predicate: id < 1500", "every row matches", "no row matches",
				"site-6", "2026-01-02", "amount",
			}},
		{[]string{"stats", eventsTable, "--column", "id", "--svg", file}, []string{"range of a file", "2500"}},
		{[]string{"history", racingTable(t), "--svg", file},
			[]string{
				"versions 1 to 5", "not which jobs were aborted", "DELETE", "conflict, but not by statistics",
				"raced, outcome not known", "not known whether it raced", "did not race", ", UTC",
				"2 of 5 commits raced",
			}},
	} {
		if _, stderr, code := deltaskip(t, tt.args...); code != exitDone {
			t.Fatal(stderr)
		}
		picture, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		var drawn struct {
			XMLName xml.Name `xml:"http://www.w3.org/2000/svg svg"`
			Panels  []struct {
				Inner string `xml:",innerxml"`
			} `xml:"svg"`
		}
		if err := xml.Unmarshal(picture, &drawn); err != nil || len(drawn.Panels) < 2 {
			t.Fatalf("%q: %d panels: %v", tt.args, len(drawn.Panels), err)
		}
		for _, want := range tt.says {
			if !strings.Contains(html.UnescapeString(string(picture)), want) {
				t.Errorf("%q: the picture lacks %q", tt.args, want)
			}
		}
	}
	nowhere := filepath.Join(t.TempDir(), "none", "x.svg")
	if _, stderr, code := deltaskip(t, "stats", eventsTable, "--svg", nowhere); code != exitError ||
		!strings.Contains(stderr, nowhere) {
		t.Errorf("exit %d, %s", code, stderr)
	}
}

// TestPagesInABrowser opens the pages where there is a browser: no message on the console, and the chart is drawn.
func TestPagesInABrowser(t *testing.T) {
	allcases.SkipUnlessWanted(t)
	browser, err := exec.LookPath("chromium")
	if err != nil {
		t.Skip("no chromium here")
	}
	dir := t.TempDir()
	ranges, timeline := filepath.Join(dir, "ranges.html"), filepath.Join(dir, "history.html")
	for _, args := range [][]string{
		{"stats", eventsTable, "--where", "id < 1500", "--html", ranges}, {"history", racingTable(t),
			"--html", timeline},
	} {
		if _, stderr, code := deltaskip(t, args...); code != exitDone {
			t.Fatal(stderr)
		}
	}
	for _, page := range []string{ranges, timeline} {
		cmd := exec.CommandContext(t.Context(), browser, "--headless", "--no-sandbox", "--disable-gpu",
			"--disable-dev-shm-usage", "--enable-logging=stderr",
			"--user-data-dir="+t.TempDir(), "--timeout=20000", "--dump-dom", "file://"+page)
		var stderr strings.Builder
		cmd.Stderr = &stderr
		dom, err := cmd.Output()
		if err != nil {
			t.Fatalf("%v: %s", err, stderr.String())
		}
		if said := regexp.MustCompile(`(?m)^.*CONSOLE.*$`).FindString(stderr.String()); said != "" {
			t.Errorf("%s: %s", filepath.Base(page), said)
		}
		if !strings.Contains(string(dom), `data-drawn="yes"`) || !strings.Contains(string(dom), "<canvas") {
			t.Errorf("%s is not drawn", filepath.Base(page))
		}
	}
}
