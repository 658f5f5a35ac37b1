package catalog

import (
	"errors"
	"io/fs"
	"net/http"
	"testing"

	"github.com/deltaskip/deltaskip/logstore"
)

func TestErrorsMatchThoseOfPackageFS(t *testing.T) {
	// No error may match the last two, which tell a committer that a version is free or taken.
	targets := []error{fs.ErrNotExist, fs.ErrExist, fs.ErrPermission, logstore.ErrNotFound, logstore.ErrExists}
	for _, tt := range []struct{ err, want error }{
		{ErrNotFound, fs.ErrNotExist},
		{ErrTaken, fs.ErrExist},
		{ErrReplaced, nil},
		{&Error{Status: http.StatusNotFound}, fs.ErrNotExist},
		{&Error{Status: http.StatusConflict, Type: "AlreadyExistsException"}, fs.ErrExist},
		{&Error{Status: http.StatusConflict, Type: versionConflict}, nil},
		{&Error{Status: http.StatusForbidden}, fs.ErrPermission},
	} {
		for _, target := range targets {
			if got := errors.Is(tt.err, target); got != (target == tt.want) {
				t.Errorf("errors.Is(%q, %q) = %t", tt.err, target, got)
			}
		}
	}
}
