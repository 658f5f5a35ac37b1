package main

import (
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
)

func procFile(pid int, name string) string { return fmt.Sprint("/proc/", pid, "/", name) }

// readProc returns a file about a process, or "" if the process has ended.
func readProc(pid int, name string) string {
	text, _ := os.ReadFile(procFile(pid, name))
	return string(text)
}

// family returns a process and its children. Spark's JVM is a child of Python.
func family(pid int) []int {
	pids := []int{pid}
	for child := range strings.FieldsSeq(readProc(pid, fmt.Sprint("task/", pid, "/children"))) {
		if child, err := strconv.Atoi(child); err == nil {
			pids = append(pids, child)
		}
	}
	return pids
}

func stop(cmd *exec.Cmd, signal syscall.Signal) {
	for _, pid := range family(cmd.Process.Pid) {
		_ = syscall.Kill(pid, signal) // it may have ended
	}
	_ = cmd.Wait()
}

// usage is what a process and its children have used since they started.
type usage struct {
	processor float64 // seconds on all cores together
	peakKiB   int64   // the sum of the largest resident sets
}

func usageOf(pid int) (u usage) {
	for _, pid := range family(pid) {
		var peak, user, system int64
		_, status, _ := strings.Cut(readProc(pid, "status"), "VmHWM:")
		_, _ = fmt.Sscan(status, &peak)
		if stat := strings.Fields(readProc(pid, "stat")); len(stat) > 14 {
			_, _ = fmt.Sscan(stat[13]+" "+stat[14], &user, &system)
		}
		u.processor, u.peakKiB = u.processor+float64(user+system)/100, u.peakKiB+peak
	}
	return u
}
