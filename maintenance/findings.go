package maintenance

import (
	"errors"
	"fmt"
	"strings"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/store/refusal"
)

// ErrInconsistent is what [Findings.Warning] matches if files of the log disagree or are damaged.
var ErrInconsistent = errors.New("the log is inconsistent")

// Findings are what a call has learned about the log's health. If checkpoints, commits and checksum files disagree and
// the call can't go on safely, it fails with [deltalog.ErrMismatch] instead.
type Findings struct {
	// Warning is nil unless files of the log disagree or are damaged, or the call has done without a file that the
	// store refuses. It says what is wrong, and what the call has done about it. Show it to a person.
	Warning error
	// Unverified means that the call has trusted a checkpoint or commits, because no checksum file could be compared.
	Unverified bool
}

// note records the result of a comparison.
func (f *Findings) note(v deltalog.Verification) {
	f.Unverified = f.Unverified || !v.Verified
	switch m := v.Mismatch; {
	case m == nil:
	case m.CheckpointWrong:
		f.warn("%v. The checkpoint lacks files, so its readers miss rows, and maintenance keeps these files", m)
	default:
		f.warn("%v. The checksum file has a wrong sum over the commits, as after a file was added or removed twice. "+
			"No row is lost", m)
	}
}

// warn adds a sentence to the warning. Several steps of a call may find the same fault, which is reported once.
func (f *Findings) warn(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	switch {
	case f.Warning == nil:
		f.Warning = fmt.Errorf("%w: %s", ErrInconsistent, text)
	case !errors.Is(f.Warning, ErrInconsistent):
		f.Warning = fmt.Errorf("%w; %w: %s", f.Warning, ErrInconsistent, text)
	case !strings.Contains(f.Warning.Error(), text):
		f.Warning = fmt.Errorf("%w; %s", f.Warning, text)
	}
}

// warnRefused adds a refusal and its effect to the warning. Each effect is reported once.
func (f *Findings) warnRefused(effect string, cause error) {
	switch {
	case f.Warning == nil:
		f.Warning = fmt.Errorf("%s: %w", effect, refusal.Explain(cause))
	case !strings.Contains(f.Warning.Error(), effect):
		f.Warning = fmt.Errorf("%w; %s: %w", f.Warning, effect, refusal.Explain(cause))
	}
}
