package chart

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/go-analyze/charts/chartdraw"
	"github.com/go-analyze/charts/chartdraw/drawing"
)

// chartdraw draws the pictures. It escapes text and drops characters that XML forbids. It needs no browser or other
// program, and the file is self-contained. All shapes of one color form a single path, so ten thousand bars still make
// a small file.

const (
	pictureWidth  = 1100
	timelineRow   = 40 // height of the row of one operation
	maxShownRunes = 400
	leastWidth    = 6 // of a bar: a file with a single value must be visible, because it is the best case
	leastHeight   = 3
)

// The colors and labels, the same as in the pages.
var (
	verdictKeys = []hue{
		{"", "2980b9", "range of a file"},
		{"None", "95a5a6", "no row matches"},
		{"Some", "e67e22", "some rows may match"},
		{"All", "c0392b", "every row matches"},
	}
	outcomeKeys = []hue{
		{"", "95a5a6", "did not race"},
		{"untold", "95a5a6", "not known whether it raced"},
		{"ok", "27ae60", "raced, no conflict"},
		{"avoidable", "e67e22", "conflict, but not by statistics"},
		{"conflict", "c0392b", "conflict"},
		{"?", "8e44ad", "raced, outcome not known"},
	}
)

// A hue is the color of a verdict or outcome. Hues are drawn in the order of their list, so the most important one is
// last, on top.
type hue struct{ key, hex, words string }

// unknown reports whether the hue stands for an outcome that is not known. Such commits are rings.
func (h hue) unknown() bool { return h.key == "untold" || h.key == "?" }

func (h hue) colour() drawing.Color { return drawing.ColorFromHex(h.hex) }

// paint fills the pending shapes, or only outlines them if the hue stands for something unknown.
func (h hue) paint(r chartdraw.Renderer) {
	r.SetStrokeWidth(0)
	r.SetFillColor(h.colour())
	if !h.unknown() {
		r.Fill()
		return
	}
	r.SetFillColor(drawing.ColorWhite)
	r.SetStrokeColor(h.colour())
	r.SetStrokeWidth(2)
	r.FillStroke()
	r.SetStrokeWidth(0)
}

// used returns the hues that occur among the items.
func used(hues []hue, has func(key string) bool) []hue {
	return slices.DeleteFunc(slices.Clone(hues), func(h hue) bool { return !has(h.key) })
}

// WriteRangesSVG writes r as a picture with one panel per column.
func WriteRangesSVG(w io.Writer, r Ranges) error {
	verdict := func(file int) string {
		if r.Verdicts == nil {
			return ""
		}
		return r.Verdicts[file]
	}
	hues := used(verdictKeys, func(key string) bool {
		return slices.ContainsFunc(r.Columns, func(c Column) bool {
			return slices.ContainsFunc(c.Bars, func(b Bar) bool { return verdict(b.File) == key })
		})
	})
	p := picture{}
	note := r.Note
	if r.Where != "" {
		note += "\nPredicate: " + r.Where
	}
	if err := p.conclusion(r.Conclusion, r.Title, note, hues); err != nil {
		return err
	}
	height := 600
	if len(r.Columns) > 1 {
		height = 360
	}
	for _, column := range r.Columns {
		if column.Conclusion != "" {
			if err := p.heading("", column.Conclusion, nil); err != nil {
				return err
			}
		}
		low, high := column.ends()
		s := &bars{column: column, verdict: verdict, hues: hues, every: float64(max(1, r.Every))}
		x := chartdraw.XAxis{Name: shown(column.Name), Ticks: column.ticks(low, high)}
		if column.Unit != "" {
			x.Name += " (" + column.Unit + ")"
		}
		if bounded, _ := column.groups(); bounded == 0 {
			x.Ticks = []chartdraw.Tick{{Value: low}} // without any, the library makes its own
		}
		files := float64(max(1, r.Files, len(column.Bars)))
		y := chartdraw.YAxis{Name: "files", Ticks: numberTicks(0, files, 6, 1)}
		if err := p.chart(height, s, x, y, [2]float64{low, high}, [2]float64{0, files}); err != nil {
			return err
		}
	}
	return p.write(w)
}

// ends returns the ends of the axis: the minimum and maximum of all bounds, moved apart if they are equal.
func (c Column) ends() (low, high float64) {
	low, high = math.Inf(1), math.Inf(-1)
	for _, b := range c.Bars {
		if b.Low != nil && b.High != nil {
			low, high = min(low, *b.Low), max(high, *b.High)
		}
	}
	if low > high {
		return 0, 1
	}
	if low == high {
		apart := max(1, math.Abs(low)/100)
		return low - apart, high + apart
	}
	return low, high
}

func (c Column) ticks(low, high float64) []chartdraw.Tick {
	switch c.Axis {
	case "time":
		return timeTicks(low, high)
	case "place":
		ticks := numberTicks(low, high, 6, 1)
		for i, t := range ticks {
			ticks[i].Label = ""
			if t.Value >= 0 && int(t.Value) < len(c.Labels) {
				ticks[i].Label = shown(c.Labels[int(t.Value)])
			}
		}
		return ticks
	}
	return numberTicks(low, high, 8, 0)
}

// WriteTimelineSVG writes t as a picture.
func WriteTimelineSVG(w io.Writer, t Timeline) error {
	hues := used(outcomeKeys, func(key string) bool {
		return slices.ContainsFunc(t.Commits, func(c Commit) bool { return c.Outcome == key })
	})
	p := picture{}
	if err := p.conclusion(t.Conclusion, t.Title, t.Note, hues); err != nil {
		return err
	}
	if len(t.Commits) == 0 {
		return p.write(w)
	}
	s := &commits{hues: hues, commits: t.Commits, at: map[int64]float64{}, row: map[string]int{}}
	low, high := math.Inf(1), math.Inf(-1)
	var operations []string
	for _, c := range t.Commits {
		s.at[c.Version] = float64(c.Time)
		low, high = min(low, float64(c.Time)), max(high, float64(c.Time))
		operations = append(operations, c.operation())
	}
	slices.Sort(operations)
	operations = slices.Compact(operations)
	y := chartdraw.YAxis{}
	for i, name := range operations {
		s.row[name] = i
		y.Ticks = append(y.Ticks, chartdraw.Tick{Value: float64(i), Label: clip(name, 24)})
	}
	low, high = Column{Bars: []Bar{{Low: &low, High: &high}}}.ends()
	x := chartdraw.XAxis{Name: t.period(), Ticks: timeTicks(low, high)}
	height := 100 + timelineRow*len(operations)
	if err := p.chart(height, s, x, y, [2]float64{low, high}, [2]float64{-1, float64(len(operations))}); err != nil {
		return err
	}
	return p.write(w)
}

func (c Commit) operation() string { return cmp.Or(c.Operation, "(unknown)") }

// A picture is a list of panels from top to bottom. Each panel is an SVG document inside the outer one.
type picture struct {
	panels [][]byte
	height []int
}

func (p *picture) add(height int, panel []byte) {
	p.panels = append(p.panels, panel)
	p.height = append(p.height, height)
}

func (p *picture) write(w io.Writer) error {
	total := 0
	for _, h := range p.height {
		total += h
	}
	var out bytes.Buffer
	fmt.Fprintf(&out, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %[1]d %d">`+"\n",
		pictureWidth, total, total)
	fmt.Fprintf(&out, `<rect width="%d" height="%d" fill="#fff"/>`+"\n", pictureWidth, total)
	y := 0
	for i, panel := range p.panels {
		fmt.Fprintf(&out, `<svg y="%d" width="%d" height="%d">`, y, pictureWidth, p.height[i])
		out.Write(panel)
		out.WriteString("</svg>\n")
		y += p.height[i]
	}
	out.WriteString("</svg>\n")
	_, err := out.WriteTo(w)
	return err
}

func fontStyle(size float64) chartdraw.Style {
	return chartdraw.Style{
		Font: chartdraw.GetDefaultFont(), FontSize: size, FontColor: drawing.ColorFromHex("222222"),
		TextWrap: chartdraw.TextWrapWord,
	}
}

// conclusion adds a heading that says the conclusion first, if there is one, and then the title.
func (p *picture) conclusion(conclusion, title, note string, hues []hue) error {
	if conclusion == "" {
		return p.heading(title, note, hues)
	}
	return p.heading(conclusion, shown(title)+"\n"+note, hues)
}

// heading adds a panel with the title, the note and the legend. Each of them may be empty.
func (p *picture) heading(title, note string, hues []hue) error {
	const margin = 16
	measure := chartdraw.SVG(1, 1)
	var heads []string
	if title != "" {
		heads = chartdraw.Text.WrapFit(measure, shown(title), pictureWidth-2*margin, fontStyle(13))
	}
	notes := chartdraw.Text.WrapFit(measure, shown(note), pictureWidth-2*margin, fontStyle(9))
	height := margin + 22*len(heads) + 17*len(notes)
	height += 6
	if len(hues) > 0 { // room for descenders, and for the legend
		height += 22
	}
	r := chartdraw.SVG(pictureWidth, height)
	y := margin
	for _, line := range heads {
		y += 20
		chartdraw.Draw.Text(r, line, margin, y, fontStyle(13))
	}
	for _, line := range notes {
		y += 17
		chartdraw.Draw.Text(r, line, margin, y, fontStyle(9))
	}
	x := margin
	y += 24
	for _, h := range hues {
		rectangle(r, x, y-10, x+12, y+1)
		h.paint(r)
		chartdraw.Draw.Text(r, h.words, x+18, y, fontStyle(9))
		x += 18 + chartdraw.Draw.MeasureText(r, h.words, fontStyle(9)).Width() + 24
	}
	var out bytes.Buffer
	if err := r.Save(&out); err != nil {
		return err
	}
	p.add(height, out.Bytes())
	return nil
}

// chart adds a panel. The vertical axis is on the left, which the library calls secondary.
func (p *picture) chart(
	height int, s chartdraw.Series, x chartdraw.XAxis, y chartdraw.YAxis, xEnds, yEnds [2]float64,
) error {
	x.Style = fontStyle(8)
	y.Style = fontStyle(8)
	x.NameStyle = fontStyle(9)
	y.NameStyle = fontStyle(9)
	x.Style.StrokeColor = drawing.ColorFromHex("888888")
	y.Style.StrokeColor = drawing.ColorFromHex("888888")
	y.NameStyle.TextRotationDegrees = 270
	x.Range = &axis{chartdraw.ContinuousRange{Min: xEnds[0], Max: xEnds[1]}}
	y.Range = &axis{chartdraw.ContinuousRange{Min: yEnds[0], Max: yEnds[1], Descending: true}}
	grid := chartdraw.Style{StrokeColor: drawing.ColorFromHex("eeeeee"), StrokeWidth: 1}
	x.GridMajorStyle = grid
	x.GridMinorStyle = grid
	y.GridMajorStyle = grid
	y.GridMinorStyle = grid
	c := chartdraw.Chart{
		Width: pictureWidth, Height: height,
		Background:     chartdraw.Style{Padding: chartdraw.Box{Top: 8, Left: 70, Right: 40, Bottom: 16, IsSet: true}},
		XAxis:          x,
		YAxis:          chartdraw.YAxis{Style: chartdraw.Hidden(), Range: &chartdraw.ContinuousRange{Max: 1}},
		YAxisSecondary: y,
		Series:         []chartdraw.Series{s},
	}
	var out bytes.Buffer
	if err := c.Render(chartdraw.SVG, &out); err != nil {
		return err
	}
	p.add(height, out.Bytes())
	return nil
}

// An axis has fixed ends. Otherwise the library would use the outermost ticks.
type axis struct{ chartdraw.ContinuousRange }

func (*axis) SetMin(float64) {}
func (*axis) SetMax(float64) {}
func (*axis) IsZero() bool   { return false }

// onAxis implements the methods of chartdraw.Series that bars and commits share.
type onAxis struct{}

func (onAxis) GetName() string               { return "" }
func (onAxis) GetYAxis() chartdraw.YAxisType { return chartdraw.YAxisSecondary }
func (onAxis) GetStyle() chartdraw.Style     { return chartdraw.Style{} }
func (onAxis) Validate() error               { return nil }

// bars draws the files of a column.
type bars struct {
	onAxis
	column  Column
	verdict func(file int) string
	hues    []hue
	every   float64 // files that each bar stands for
}

func (s *bars) Render(r chartdraw.Renderer, box chartdraw.Box, x, y chartdraw.Range, _ chartdraw.Style) {
	place := func(row float64) int { return box.Bottom - y.Translate(row*s.every) }
	r.SetStrokeWidth(0)
	for _, h := range s.hues {
		for row, b := range s.column.Bars {
			if s.verdict(b.File) != h.key {
				continue
			}
			// Without bounds, a file has no place on the axis: only its verdict shows, at the edge.
			left, right := box.Left, box.Left+leastWidth
			if b.Low != nil && b.High != nil {
				left, right = widened(box.Left+x.Translate(*b.Low), box.Left+x.Translate(*b.High), box)
			}
			top := min(place(float64(row)), box.Bottom-leastHeight)
			rectangle(r, left, top, right, min(max(place(float64(row)+0.8), top+leastHeight), box.Bottom))
		}
		r.SetFillColor(h.colour())
		r.Fill()
	}
	bounded, known := s.column.groups()
	s.group(r, box, place(float64(bounded)), place(float64(known)), s.column.AllNull, blank)
	s.group(r, box, place(float64(known)), place(float64(len(s.column.Bars))), s.column.Unbounded, hatched)
}

// widened returns the ends of a bar, moved apart if the bar is too narrow to be seen. The bar stays within the box.
func widened(left, right int, box chartdraw.Box) (int, int) {
	if missing := leastWidth - (right - left); missing > 0 {
		left = max(box.Left, min(left-missing/2, box.Right-leastWidth))
		right = left + leastWidth
	}
	return left, right
}

// A shading is the background of a group of rows.
type shading int

const (
	blank   shading = iota
	hatched         // for unknown ranges
)

// group marks the rows of files without bounds by a line above them and by a label.
func (s *bars) group(r chartdraw.Renderer, box chartdraw.Box, top, bottom int, label string, shade shading) {
	bottom = min(bottom, box.Bottom)
	if bottom <= top {
		return
	}
	r.MoveTo(box.Left, top)
	r.LineTo(box.Right, top)
	height := bottom - top
	for at := box.Left - height; shade == hatched && at < box.Right; at += 10 {
		from, to := max(at, box.Left), min(at+height, box.Right)
		r.MoveTo(from, bottom-(from-at))
		r.LineTo(to, bottom-(to-at))
	}
	r.SetStrokeColor(drawing.ColorFromHex("aaaaaa"))
	r.SetStrokeWidth(1)
	r.Stroke()
	r.SetStrokeWidth(0)
	if height < 16 || label == "" {
		return
	}
	middle := (top + bottom) / 2
	width := chartdraw.Draw.MeasureText(r, label, fontStyle(8)).Width()
	rectangle(r, box.Left+10, middle-8, box.Left+width+22, middle+8)
	r.SetFillColor(drawing.ColorWhite)
	r.Fill()
	chartdraw.Draw.Text(r, label, box.Left+16, middle+4, fontStyle(8))
}

func rectangle(r chartdraw.Renderer, left, top, right, bottom int) {
	r.MoveTo(left, top)
	r.LineTo(right, top)
	r.LineTo(right, bottom)
	r.LineTo(left, bottom)
	r.Close()
}

// commits draws a timeline. Each commit is a dot. A line leads to it from the time at which its read version was
// committed.
type commits struct {
	onAxis
	hues    []hue
	commits []Commit
	at      map[int64]float64 // time of a version
	row     map[string]int    // row of an operation
}

func (s *commits) Render(r chartdraw.Renderer, box chartdraw.Box, x, y chartdraw.Range, _ chartdraw.Style) {
	place := func(at float64, c Commit) (int, int) {
		return box.Left + x.Translate(at), box.Bottom - y.Translate(float64(s.row[c.operation()]))
	}
	for _, c := range s.commits {
		if from, ok := s.at[c.Read]; ok && c.Outcome != "" && c.Outcome != "untold" {
			r.MoveTo(place(from, c))
			r.LineTo(place(float64(c.Time), c))
		}
	}
	r.SetStrokeColor(drawing.ColorFromHex("bdc3c7"))
	r.SetStrokeWidth(2)
	r.Stroke()
	r.SetStrokeWidth(0)
	for _, h := range s.hues {
		for _, c := range s.commits {
			if c.Outcome == h.key {
				left, top := place(float64(c.Time), c)
				r.Circle(4.5, left, top)
			}
		}
		h.paint(r)
	}
}

// numberTicks returns about n ticks at round numbers between low and high, at least step apart.
func numberTicks(low, high float64, n int, step float64) (ticks []chartdraw.Tick) {
	raw := (high/float64(n) - low/float64(n)) // high-low could overflow
	size := math.Pow(10, math.Floor(math.Log10(raw)))
	for _, f := range []float64{1, 2, 5, 10} {
		if size*f >= raw {
			size *= f
			break
		}
	}
	size = max(size, step)
	for k := math.Ceil(low / size); k*size <= high && len(ticks) <= 2*n; k++ {
		v := k * size
		ticks = append(ticks, chartdraw.Tick{Value: v, Label: strconv.FormatFloat(v+0, 'g', 15, 64)})
	}
	return ticks
}

// timeTicks returns ticks at round times. low and high are in milliseconds.
func timeTicks(low, high float64) (ticks []chartdraw.Tick) {
	const second, day = 1000.0, 24 * 60 * 60 * 1000.0
	const most = 7
	steps := []float64{
		1, 10, 100, second, 10 * second, 60 * second, 600 * second, 3600 * second, 6 * 3600 * second, day, 7 * day,
		30 * day, 365 * day,
	}
	for step := steps[len(steps)-1]; ; step *= 10 {
		for _, s := range steps {
			if (high-low)/s <= most {
				step = s
				break
			}
		}
		if (high-low)/step > most {
			continue
		}
		layout := time.DateOnly
		switch {
		case step < second:
			layout = "15:04:05.000"
		case step < day && math.Floor(low/day) == math.Floor(high/day):
			layout = time.TimeOnly
		case step < 60*second:
			layout = time.DateTime
		case step < day:
			layout = "2006-01-02 15:04"
		}
		for k := math.Ceil(low / step); k*step <= high; k++ {
			ticks = append(ticks, chartdraw.Tick{
				Value: k * step, Label: time.UnixMilli(int64(k * step)).UTC().Format(layout),
			})
		}
		return ticks
	}
}

// shown truncates text to the length that fits a picture.
func shown(s string) string { return clip(s, maxShownRunes) }

func clip(s string, n int) string {
	s = visible(s, `\u%04x`)
	if r := []rune(s); len(r) > n {
		return string(r[:n-1]) + "…"
	}
	return s
}
