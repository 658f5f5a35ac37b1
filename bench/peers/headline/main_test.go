package main

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

func TestTimeoutEndsDescendants(t *testing.T) {
	// A grandchild holds this pipe open for as long as it lives.
	name := filepath.Join(t.TempDir(), "pipe")
	if err := syscall.Mkfifo(name, 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancelCause(t.Context())
	defer cancel(nil)
	ended := make(chan error, 1)
	go func() {
		_, err := run(ctx, time.Now(), "sh", "-c", `(sleep 60; echo survived) >"$0" & wait`, name)
		ended <- err
	}()
	pipe, err := os.Open(name) // waits for the grandchild
	if err != nil {
		t.Fatal(err)
	}
	defer pipe.Close()
	late := errors.New("timed out")
	cancel(late)
	if err := <-ended; !errors.Is(err, late) {
		t.Errorf("the error is %v", err)
	}
	if text, err := io.ReadAll(pipe); err != nil || len(text) > 0 {
		t.Errorf("the grandchild wrote %q, with the error %v", text, err)
	}
}
