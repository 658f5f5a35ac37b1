//go:build !linux

package logstore

import (
	"context"
	"errors"
	"os"
)

func createUnnamed(context.Context, *os.Root, string, string, []byte, func(*os.File) error) error {
	return errors.ErrUnsupported
}
