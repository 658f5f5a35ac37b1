package harness

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// readProc returns a file about a process, or "" if the process has ended.
func readProc(pid int, name string) string {
	text, _ := os.ReadFile(fmt.Sprint("/proc/", pid, "/", name))
	return string(text)
}

// Alive reports whether a process is still running.
func Alive(pid int) bool {
	_, err := os.Stat(fmt.Sprint("/proc/", pid, "/exe"))
	return err == nil
}

// Family returns a process and its descendants. Spark's JVM, for example, is a child of Python.
func Family(pid int) []int {
	pids := []int{pid}
	for text := range strings.FieldsSeq(readProc(pid, fmt.Sprint("task/", pid, "/children"))) {
		if child, err := strconv.Atoi(text); err == nil {
			pids = append(pids, Family(child)...)
		}
	}
	return pids
}

// PeakKiB returns the largest resident set that a process has had.
func PeakKiB(pid int) int64 { return statusKiB(pid, "VmHWM:") }

func statusKiB(pid int, name string) int64 {
	var kib int64
	_, rest, _ := strings.Cut(readProc(pid, "status"), name)
	_, _ = fmt.Sscan(rest, &kib) // 0 if the process has ended
	return kib
}

// ProcessorSeconds returns the time that a process has used on all cores together, to a hundredth of a second.
func ProcessorSeconds(pid int) float64 {
	const userField, systemField, ticksPerSecond = 13, 14, 100
	fields := strings.Fields(readProc(pid, "stat"))
	if len(fields) <= systemField {
		return 0
	}
	user, _ := strconv.Atoi(fields[userField])
	system, _ := strconv.Atoi(fields[systemField])
	return float64(user+system) / ticksPerSecond
}

// OwnProcessorTime returns the time that this process has used. It is more exact than ProcessorSeconds.
func OwnProcessorTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // can't fail with these arguments
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
