package harness

import (
	"errors"
	"fmt"
	"slices"
	"time"
)

// A Result is what one run has measured. A process reports it as JSON. Figures that a comparison doesn't take are 0.
type Result struct {
	Seconds   float64   `json:"seconds"`
	Later     []float64 `json:"later"`     // seconds of each repetition in the same process
	Work      float64   `json:"-"`         // Seconds without starting Python and importing its libraries
	Processor float64   `json:"processor"` // seconds on all cores together
	Server    float64   `json:"-"`         // processor seconds of the store and its delay
	// PeakKiB is the largest resident set. The process reports it, because the system's figure includes the parent.
	PeakKiB   int64 `json:"peak"`
	BeforeKiB int64 `json:"before"` // the resident set when the step began
	Written   int64 `json:"-"`      // bytes of Parquet files
	Count     int64 `json:"-"`      // of the things that the step has processed or found
	// Traffic is what the run has asked of an object store.
	Traffic Traffic `json:"-"`
	// Answer describes the outcome, and must be the same for all contestants. It is empty if the run wasn't checked.
	Answer string `json:"result"`
}

// A Contestant is one program in one step.
type Contestant struct {
	Name string
	// Run runs the step once. Checks that are too slow for every run are made in the first one.
	Run func(first bool) (Result, error)

	Results []Result
	spent   float64 // the sum of the results' seconds
}

// A Race lets contestants take turns, round by round, so that all of them run under the same conditions.
type Race struct {
	Rounds int
	// Patience is the measured time after which a contestant skips the remaining rounds. 0 means no limit.
	Patience time.Duration
}

// Run fills in the results of the contestants. It stops at the first error.
func (r Race) Run(all []*Contestant) error {
	if len(all) == 0 || r.Rounds < 1 {
		return errors.New("nothing to run: check -programs and -rounds")
	}
	for round := range r.Rounds {
		for _, c := range all {
			if r.Patience > 0 && c.spent > r.Patience.Seconds() {
				continue
			}
			result, err := c.Run(round == 0)
			if err != nil {
				return fmt.Errorf("%s: %w", c.Name, err)
			}
			c.Results = append(c.Results, result)
			c.spent += result.Seconds
		}
	}
	return nil
}

// Agree returns an error for each contestant with another answer than the first. Times only compare equal work.
func Agree(all []*Contestant) error {
	var first, want string
	var differences []error
	for _, c := range all {
		for _, r := range c.Results {
			if want == "" {
				first = c.Name
				want = r.Answer
			}
			if r.Answer != "" && r.Answer != want {
				differences = append(differences, fmt.Errorf("%s has %s, but %s has %s", c.Name, r.Answer, first, want))
				break
			}
		}
	}
	return errors.Join(differences...)
}

// Each returns one figure of each result.
func (c *Contestant) Each(figure func(Result) float64) []float64 {
	var figures []float64
	for _, r := range c.Results {
		figures = append(figures, figure(r))
	}
	return figures
}

// Times returns the seconds of each result.
func (c *Contestant) Times() []float64 { return c.Each(func(r Result) float64 { return r.Seconds }) }

// Seconds returns the median time.
func (c *Contestant) Seconds() float64 { return Median(c.Times()) }

// PeakMiB returns the largest resident set of all runs.
func (c *Contestant) PeakMiB() int64 {
	return int64(slices.Max(c.Each(func(r Result) float64 { return float64(r.PeakKiB) }))) >> 10
}

// Last returns the last result.
func (c *Contestant) Last() Result { return c.Results[len(c.Results)-1] }

// Median returns the middle one of some numbers, or the greater of the two in the middle.
func Median(numbers []float64) float64 { return Percentile(numbers, 50) }

// Percentile returns the number that p percent of the numbers precede. p is below 100.
func Percentile(numbers []float64, p int) float64 {
	return slices.Sorted(slices.Values(numbers))[len(numbers)*p/100]
}

// Duration converts seconds.
func Duration(seconds float64) time.Duration { return time.Duration(seconds * float64(time.Second)) }
