package harness

import (
	"bufio"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime/pprof"
	"syscall"
	"time"
)

// Self is the path by which a program starts itself again.
const Self = "/proc/self/exe"

// Exec runs a new process, and returns the JSON that it prints, usually a [Result].
func Exec[T any](ctx context.Context, argv ...string) (T, error) {
	var answer T
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return answer, err
	}
	if err := json.Unmarshal(out, &answer); err != nil {
		return answer, fmt.Errorf("%s: %w", out, err)
	}
	return answer, nil
}

// Report prints the result of this process for [Exec].
func Report(r Result) error { return json.NewEncoder(os.Stdout).Encode(r) }

// Measure runs a step in this process, and reports its time and memory.
func Measure(step func() error) error {
	return Profile(func() error {
		self := os.Getpid()
		resident := statusKiB(self, "VmRSS:")
		processor := OwnProcessorTime()
		began := time.Now()
		if err := step(); err != nil {
			return err
		}
		return Report(Result{
			Seconds:   time.Since(began).Seconds(),
			Processor: (OwnProcessorTime() - processor).Seconds(),
			PeakKiB:   statusKiB(self, "VmHWM:"),
			BeforeKiB: resident,
		})
	})
}

var profileFile string

// WorkerFlags defines the flags with which a comparison runs deltaskip's contestant, and returns the name of its step.
// The name is empty in the process that runs the comparison.
func WorkerFlags(arguments string) *string {
	flag.StringVar(&profileFile, "cpuprofile", "", "with -ours: write a CPU profile to this file")
	return flag.String("ours", "", "run this step once in this process. The arguments are "+arguments)
}

// Profile runs a step, with a CPU profile if -cpuprofile asks for one.
func Profile(step func() error) error {
	if profileFile == "" {
		return step()
	}
	f, err := os.Create(profileFile)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := pprof.StartCPUProfile(f); err != nil {
		return err
	}
	defer pprof.StopCPUProfile()
	return step()
}

// A Session is a process that reads lines, and answers with lines.
type Session struct {
	cmd *exec.Cmd
	in  io.WriteCloser
	out *bufio.Reader
}

// Start starts a session.
func Start(cmd *exec.Cmd) (*Session, error) {
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	return &Session{cmd: cmd, in: in, out: bufio.NewReader(out)}, nil
}

// PID returns the id of the process.
func (s *Session) PID() int { return s.cmd.Process.Pid }

// Send writes a line.
func (s *Session) Send(line string) error {
	_, err := fmt.Fprintln(s.in, line)
	return err
}

// Receive reads a line of JSON into answer. If answer is nil, the line may have any text.
func (s *Session) Receive(answer any) error {
	line, err := s.out.ReadBytes('\n')
	if err != nil {
		return fmt.Errorf("the process is gone: %w", err)
	}
	if answer == nil {
		return nil
	}
	if err := json.Unmarshal(line, answer); err != nil {
		return fmt.Errorf("the process answers %q: %w", line, err)
	}
	return nil
}

// Ask sends a line, and receives the answer.
func (s *Session) Ask(line string, answer any) error {
	if err := s.Send(line); err != nil {
		return err
	}
	return s.Receive(answer)
}

// Close ends the input, and waits for the process. It kills a process that takes longer than patience.
func (s *Session) Close(patience time.Duration) error {
	s.in.Close()
	kill := time.AfterFunc(patience, func() { _ = s.cmd.Process.Kill() })
	defer kill.Stop()
	return s.cmd.Wait()
}

// Kill ends the process and its children at once.
func (s *Session) Kill() { Stop(s.cmd, syscall.SIGKILL) }

// Stop sends a signal to a process and its children, and waits for the process.
func Stop(cmd *exec.Cmd, signal syscall.Signal) {
	for _, pid := range Family(cmd.Process.Pid) {
		_ = syscall.Kill(pid, signal) // it may have ended
	}
	_ = cmd.Wait()
}
