package admin

import (
	"bufio"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/deltaskip/deltaskip/internal/app/cli/base"
	"github.com/deltaskip/deltaskip/internal/app/doctor"
	"github.com/deltaskip/deltaskip/internal/commit/upkeep"
)

// DoctorJSON is the answer of deltaskip doctor.
type DoctorJSON struct {
	Failed int              `json:"failed"`
	Checks []doctor.Finding `json:"checks"`
	// Forecast is nil if the folder has no table, or one with too few commits.
	Forecast *upkeep.Forecast `json:"forecast,omitempty"`
}

func (a *app) doctorCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "doctor TABLE",
		Short: "Test whether the table's store has what writers need, and forecast its cost",
		Long: `doctor tries what a writer needs from the store: conditional writes, the order of listings, large
uploads, deletes, encryption, and access to _delta_log/_deltaskip. It also compares the clocks, and
measures a round trip. A failed check names the permission or setting that is missing, and makes the
exit code 1.

If the directory has a table, doctor reads up to 500 of its newest commits. It prints the files,
bytes, requests and dollars after a month of that load, and the properties that would lower them.
It also warns of commits that a slow job has written into the cleaned log, where nobody reads them,
of a damaged or wrong checkpoint or _last_checkpoint, and of files that delta-rs has converted with
doubtful bounds. It reads no rows. To find false statistics, run deltaskip stats TABLE --verify.
To repair them, run deltaskip stats TABLE --recompute.

Run it with the URL and credentials that your writers will use. The directory needs no table yet.
doctor takes a minute at most, and uploads up to 18 MiB. It changes no file of the table, and
deletes its own files, whose names begin with .doctor-.`,
		Example: `  deltaskip doctor 's3://lake/events?region=eu-west-1'
  deltaskip doctor ./events --json`,
		Args: base.OneTable,
		RunE: func(cmd *cobra.Command, args []string) error {
			a.WithoutCache()
			store, log, err := a.OpenLog(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			defer store.Close()
			var out DoctorJSON
			deadline := time.Now().Add(doctor.Time)
			for found := range doctor.Run(cmd.Context(), store) {
				if err := a.addFinding(&out, found); err != nil {
					return err
				}
			}
			month, forecast := doctor.Forecast(cmd.Context(), log, deadline) // first: the rest may take all the time
			for found := range doctor.ExamineLog(cmd.Context(), log, deadline) {
				if err := a.addFinding(&out, found); err != nil {
					return err
				}
			}
			out.Forecast = month
			if a.WantsJSON() {
				err = base.PrintJSON(a.Stdout, out)
			} else {
				err = errors.Join(a.printForecast(forecast, month), a.printFinding(unverifiedStatistics))
			}
			if err == nil && out.Failed > 0 {
				err = fmt.Errorf("%s: %s failed", base.WithoutParameters(args[0]), base.Count(out.Failed, "check"))
			}
			return err
		},
	}
}

// unverifiedStatistics points to a check that may take far longer than doctor's minute.
var unverifiedStatistics = doctor.Finding{
	Check:  "statistics",
	Detail: "to compare them with the rows, run `deltaskip stats TABLE --verify`; `--recompute` repairs them",
}

// addFinding adds a finding to the answer, and prints it at once unless the answer is JSON.
func (a *app) addFinding(out *DoctorJSON, found doctor.Finding) error {
	out.Checks = append(out.Checks, found)
	if found.Status == doctor.Failed {
		out.Failed++
	}
	if a.WantsJSON() {
		return nil
	}
	return a.printFinding(found)
}

func (a *app) printForecast(found doctor.Finding, month *upkeep.Forecast) error {
	if err := a.printFinding(found); err != nil || month == nil {
		return err
	}
	for _, advice := range month.Advice {
		if err := a.printFinding(doctor.Finding{Check: "advice", Detail: advice}); err != nil {
			return err
		}
	}
	return nil
}

func (a *app) printFinding(f doctor.Finding) error {
	return base.Buffered(a.Stdout, func(w *bufio.Writer) error {
		label := fmt.Sprintf("%-8s %-19s ", f.Status, f.Check)
		base.Wrap(w, 0, len(label), label+f.Detail)
		return nil
	})
}
