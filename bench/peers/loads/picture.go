package main

import (
	"bytes"
	"os"

	"github.com/deltaskip/deltaskip/bench/peers/internal/harness"
	"github.com/deltaskip/deltaskip/internal/app/chart"
)

// draw writes a picture of the costs against the size of the table.
func draw(name string, costs []cost) error {
	panel := func(unit string, measure func(harness.Traffic) float64) chart.Panel {
		p := chart.Panel{Unit: unit}
		for _, l := range countedCalls {
			var cold, warm []chart.Point
			for _, c := range costs {
				if c.call == l.name {
					cold = append(cold, chart.Point{X: float64(c.rows), Y: measure(c.cold)})
					warm = append(warm, chart.Point{X: float64(c.rows), Y: measure(c.warm)})
				}
			}
			p.Curves = append(p.Curves,
				chart.Curve{Name: l.name, Points: warm},
				chart.Curve{Name: l.name, Points: cold, Dashed: true})
		}
		return p
	}
	var out bytes.Buffer
	err := chart.WriteCurvesSVG(&out, chart.Curves{
		Title: "What a call for one key costs, against the size of the table",
		Note:  "Solid: a later call. Dashed: opening the table, and the first call. KB are read and written.",
		Unit:  "rows",
		Label: harness.Amount,
		Panels: []chart.Panel{
			panel("requests", func(t harness.Traffic) float64 { return t.Gets + t.Puts }),
			panel("KB", func(t harness.Traffic) float64 { return (t.Read + t.Written) / 1000 }),
		},
	})
	if err != nil {
		return err
	}
	return os.WriteFile(name, out.Bytes(), 0o666)
}
