package objects

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
)

// A lister is a backend that sends the same names for each listing.
type lister struct {
	Backend
	names []string
}

func (*lister) Traits() Traits { return Traits{} }

func (l *lister) List(_ context.Context, q Query) (page Page, _ error) {
	for _, name := range l.names {
		page.Files = append(page.Files, logstore.Entry{Name: q.Prefix + name})
	}
	return page, nil
}

func TestFolderNoticesListingsOfTheWholeLog(t *testing.T) {
	tests := []struct {
		name  string
		dir   string
		sent  []string
		whole bool
	}{
		{name: "starts after the name", dir: deltalog.Dir, sent: []string{"c"}},
		{name: "starts at the name", dir: deltalog.Dir, sent: []string{"b", "c"}},
		{name: "has the folder's own object", dir: deltalog.Dir, sent: []string{"", "c"}},
		{name: "ignores the name", dir: deltalog.Dir, sent: []string{"a", "b", "c"}, whole: true},
		{name: "ignores it in another folder", dir: "other", sent: []string{"a", "b", "c"}},
	}
	for _, tt := range tests {
		f := &Folder{backend: &lister{names: tt.sent}, prefix: "t/"}
		var listed []string
		for e, err := range f.List(t.Context(), tt.dir, tt.dir+"/b") {
			if err != nil {
				t.Fatal(err)
			}
			listed = append(listed, e.Name)
		}
		if !slices.Equal(listed, []string{tt.dir + "/c"}) || f.ListsWholeLog() != tt.whole {
			t.Errorf("%s: listed %v, and ListsWholeLog is %t", tt.name, listed, f.ListsWholeLog())
		}
	}
}

func TestListingTheTablesOwnFolder(t *testing.T) {
	f := &Folder{backend: &lister{names: []string{"a", "b", "c", "p=1/d"}}, prefix: "t/"}
	var listed []string
	for e, err := range f.List(t.Context(), ".", "a") {
		if err != nil {
			t.Fatal(err)
		}
		listed = append(listed, e.Name)
	}
	if !slices.Equal(listed, []string{"b", "c"}) {
		t.Errorf("listed %v", listed)
	}
}

// A tree is a backend with real folders, of which it denies the first.
type tree struct{ lister }

func (t *tree) List(ctx context.Context, q Query) (Page, error) {
	switch q.Prefix {
	case "t/":
		return Page{Folders: []string{"t/denied/", "t/open/"}}, nil
	case "t/denied/":
		return Page{}, logstore.ErrDenied
	}
	return t.lister.List(ctx, q)
}

func TestWalkReportsADeniedFolderLast(t *testing.T) {
	f := &Folder{backend: &tree{lister{names: []string{"a"}}}, prefix: "t/"}
	var names []string
	var last error
	for e, err := range f.Walk(t.Context(), func(string) bool { return false }) {
		names = append(names, e.Name)
		last = err
	}
	if !slices.Equal(names, []string{"open/a", ""}) || !errors.Is(last, logstore.ErrDenied) {
		t.Errorf("%q, %v", names, last)
	}
}
