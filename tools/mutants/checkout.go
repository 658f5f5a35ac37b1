//go:build linux

package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// output runs a program in the checkout, and returns what it prints.
func output(program string, args ...string) (string, error) {
	var complaints strings.Builder
	cmd := exec.Command(program, args...)
	cmd.Stderr = &complaints
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s", cmd, err, &complaints)
	}
	return string(out), nil
}

// listFiles returns some kinds of files that Git doesn't ignore. The kinds are flags of git ls-files.
func listFiles(kinds ...string) ([]string, error) {
	names, err := output("git", append([]string{"ls-files", "-z", "--exclude-standard"}, kinds...)...)
	return strings.FieldsFunc(names, func(r rune) bool { return r == 0 }), err
}

// copyCheckout replaces a folder with a copy of the checkout.
func copyCheckout(to string) error {
	files, err := listFiles("--cached", "--others")
	if err != nil {
		return err
	}
	if err := os.RemoveAll(to); err != nil {
		return err
	}
	for _, file := range files {
		data, err := os.ReadFile(file)
		if errors.Is(err, fs.ErrNotExist) {
			continue // its deletion isn't staged yet
		}
		if err != nil {
			return err
		}
		if err := writeFile(filepath.Join(to, file), data); err != nil {
			return err
		}
	}
	return nil
}

func writeFile(name string, data []byte) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	return os.WriteFile(name, data, 0o644)
}
