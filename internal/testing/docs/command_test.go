package docs

import (
	"fmt"
	"log"
	"os"
	"os/exec"
	"sync"
	"testing"
)

// commandDir is the folder for the command deltaskip, which all tests share.
var commandDir string

func TestMain(m *testing.M) {
	var err error
	if commandDir, err = os.MkdirTemp("", "deltaskip-docs-"); err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(commandDir)
	m.Run()
}

// buildOnce copies the program that go run keeps in the build cache. The README's commands need that one anyway, and
// go build would link another.
var buildOnce = sync.OnceValue(func() error {
	cmd := exec.Command("go", "run", "-exec", "cp", root+"/cmd/deltaskip", commandDir)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	return nil
})

// buildCommand returns a folder with the command deltaskip.
func buildCommand(t *testing.T) string {
	if err := buildOnce(); err != nil {
		t.Fatal(err)
	}
	return commandDir
}
