// Package servicetest tests examples/service on any store: processes are killed, and each event has to be in the table
// once.
package servicetest

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/internal/testing/allcases"
)

// A Setup says how the service is run.
type Setup struct {
	Program func(address string) *exec.Cmd // the service, listening on address
	// RunAndKill runs the service for a while and kills it. It has done more by then if n is larger, up to 80.
	RunAndKill func(program *exec.Cmd, n int) error
	// Folder returns a local folder with the table, or with a copy of it; called when all processes have ended.
	Folder func() string
}

// Run kills processes again and again, while sources send every batch until it is acknowledged, to any of the
// processes. Then it counts the events in the table, and returns how many there are. The environment variable
// DELTASKIP_SERVICE asks for three processes that are killed for at least that long, such as 30s.
func Run(t *testing.T, s Setup) int {
	processes := 2
	kills := 3
	seed := allcases.Seed()
	if allcases.Wanted() {
		processes = 3
		kills = 20
	}
	var lasting time.Duration
	if text := os.Getenv("DELTASKIP_SERVICE"); text != "" {
		var err error
		if lasting, err = time.ParseDuration(text); err != nil {
			t.Fatal(err)
		}
		processes = 3
	}
	t.Logf("seed %d", seed)
	c := &client{t: t, addresses: freeAddresses(t, processes)}
	started := time.Now()

	killed, stop := context.WithCancel(t.Context())
	defer stop()
	sent := make([]int, 4)
	var sending sync.WaitGroup
	for i := range sent {
		sending.Go(func() {
			sent[i] = c.send(killed, fmt.Sprintf("source-%d", i), rand.New(rand.NewPCG(seed, uint64(i))))
		})
	}
	last := make([]*exec.Cmd, processes)
	var deaths atomic.Int64
	var killing sync.WaitGroup
	for i, address := range c.addresses {
		killing.Go(func() {
			dice := rand.New(rand.NewPCG(seed, uint64(100+i)))
			for n := 0; n < kills || time.Since(started) < lasting; n++ {
				deaths.Add(1)
				if err := s.RunAndKill(s.Program(address), 1+dice.IntN(80)); err != nil {
					t.Error(err)
					break
				}
			}
			last[i] = s.Program(address)
			last[i].Stderr = os.Stderr
			if err := last[i].Start(); err != nil {
				t.Error(err)
				return
			}
			(&client{t: t, addresses: []string{address}}).ask(dice, "GET", "nobody", "") // wait until it answers
		})
	}
	killing.Wait()
	stop()
	sending.Wait()
	for _, p := range last {
		if err := errors.Join(p.Process.Signal(syscall.SIGTERM), p.Wait()); err != nil {
			t.Errorf("the service did not end by itself: %v", err)
		}
	}
	t.Logf("%d processes were killed %d times, in %v", processes, deaths.Load(), time.Since(started).Round(time.Second))

	folder := s.Folder()
	times, events := idsIn(t, folder), 0
	for i, batches := range sent {
		for n := range batches {
			for _, id := range ids(fmt.Sprintf("source-%d", i), n+1) {
				events++
				if times[id] != 1 {
					t.Errorf("event %s is in the table %d times", id, times[id])
				}
			}
		}
	}
	if events == 0 || len(times) != events {
		t.Errorf("%d events were acknowledged, and %d are in the table", events, len(times))
	}
	t.Logf("%d events in %d batches, %d resent, %d known to be committed already",
		events, events/3, c.resent, c.already)
	readByOthers(t, folder, events)
	return events
}

// KillLater runs the service for n times 10 ms, and kills it. Unless n is small, the time counts from the service's
// first message. On a busy machine, all processes would otherwise die before their first commit.
func KillLater(program *exec.Cmd, n int) error {
	messages, err := program.StderrPipe()
	if err != nil {
		return err
	}
	if err := program.Start(); err != nil {
		return err
	}
	if n > 10 {
		if line, _ := bufio.NewReader(messages).ReadString('\n'); !strings.Contains(line, "takes events") {
			err = fmt.Errorf("the service did not start: %q", line)
		}
	}
	time.Sleep(time.Duration(n) * 10 * time.Millisecond)
	err = errors.Join(err, program.Process.Kill())
	_ = program.Wait() // reports that it was killed
	return err
}

// freeAddresses returns addresses that nothing listens on.
func freeAddresses(t *testing.T, n int) (list []string) {
	for range n {
		l, err := net.Listen("tcp", "localhost:0")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close() // not before all addresses are known, so that they differ
		list = append(list, l.Addr().String())
	}
	return list
}

// A client sends requests to processes that may be killed.
type client struct {
	t         *testing.T
	addresses []string

	mu              sync.Mutex
	resent, already int
}

// send sends batches of events until ctx ends, and returns how many were acknowledged.
func (c *client) send(ctx context.Context, source string, dice *rand.Rand) int {
	for n := 1; ; n++ {
		if dice.IntN(8) == 0 { // like a source that was restarted
			if status, last := c.ask(dice, "GET", source, ""); status == 200 && last != fmt.Sprint(n-1) ||
				status != 200 && n > 1 {
				c.t.Errorf("%s: the last batch is %q, want %d", source, last, n-1)
			}
		}
		var body strings.Builder
		for _, id := range ids(source, n) {
			fmt.Fprintf(&body, `{"id": %q, "time": "2026-01-31T12:00:00Z", "value": %d}`+"\n", id, n)
		}
		status, answer := c.ask(dice, "PUT", fmt.Sprintf("%s/%d", source, n), body.String())
		if status != 200 {
			c.t.Errorf("%s, batch %d: status %d, %s", source, n, status, answer)
			return n - 1
		}
		if answer == "already committed" {
			c.mu.Lock()
			c.already++
			c.mu.Unlock()
		}
		if ctx.Err() != nil {
			return n
		}
	}
}

// ask sends a request until a process answers it. Sometimes it doesn't wait long for an answer, so that a batch is on
// its way twice.
func (c *client) ask(dice *rand.Rand, method, path, body string) (status int, answer string) {
	for {
		web := http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
		if dice.IntN(4) == 0 {
			web.Timeout = 30 * time.Millisecond
		}
		r, err := http.NewRequest(method, "http://"+c.addresses[dice.IntN(len(c.addresses))]+"/events/"+path,
			strings.NewReader(body))
		if err != nil {
			c.t.Error(err)
			return 0, ""
		}
		response, err := web.Do(r)
		if errors.Is(err, syscall.ECONNREFUSED) { // not started yet
			time.Sleep(10 * time.Millisecond)
			continue
		}
		if err == nil {
			text, err := io.ReadAll(response.Body)
			response.Body.Close()
			if err == nil && response.StatusCode != http.StatusServiceUnavailable {
				return response.StatusCode, strings.TrimSpace(string(text))
			}
		}
		c.mu.Lock()
		c.resent++
		c.mu.Unlock()
	}
}

// ids returns the ids of the events in a batch.
func ids(source string, batch int) (list []string) {
	for i := range 3 {
		list = append(list, fmt.Sprintf("%s/%d/%d", source, batch, i))
	}
	return list
}
