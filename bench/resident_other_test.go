//go:build !linux

package bench

import (
	"os"
	"time"
)

func maxResident(*os.ProcessState) int64 { return 0 }

func processorTime() time.Duration { return 0 }

func resetPeakResident() error { return nil }

func peakResident() (int64, error) { return 0, nil }
