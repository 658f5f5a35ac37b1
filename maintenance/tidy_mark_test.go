package maintenance_test

import (
	"errors"
	"slices"
	"testing"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/maintenance"
)

const (
	ownMark    = deltalog.Dir + "/_deltaskip/tidied"
	sparksMark = deltalog.Dir + "/_last_vacuum_info"
)

func TestTheFirstUsableMarkDecidesWhetherARoundIsDue(t *testing.T) {
	contents := fileSet{
		ownMark:    []byte("0"),
		sparksMark: []byte(`{"latestCommitVersionOutsideOfRetentionWindow":0}` + "\n"),
	}
	for _, tt := range []struct {
		recent, refused []string
		due             bool
		err             error
	}{
		{recent: []string{ownMark}},
		{recent: []string{sparksMark}, due: true},
		{recent: []string{sparksMark}, refused: []string{ownMark}},
		{refused: []string{ownMark}, due: true, err: logstore.ErrDenied},
		{refused: []string{ownMark, sparksMark}, due: true, err: logstore.ErrDenied},
	} {
		table := tableWithGarbage(t)
		for _, name := range tt.recent {
			table.putAll(fileSet{name: contents[name]})
		}
		refusing := table.withFaults(func(c storetest.Call) storetest.Fault {
			if slices.Contains(tt.refused, c.Name) {
				return storetest.Fail(logstore.ErrDenied)
			}
			return nil
		})
		_, err := maintenance.Tidy(t.Context(), refusing.log, maintenance.TidyOptions{Now: table.now})
		deleted := !table.has("f0")
		if deleted != tt.due || !errors.Is(err, tt.err) {
			t.Errorf("%+v: the garbage is deleted: %t, %v", tt, deleted, err)
		}
	}
}
