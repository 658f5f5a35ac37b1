package deltalog_test

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/store/storekind"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

type unwrappable struct{ logstore.Store }

func (w unwrappable) Unwrap() logstore.Store { return w.Store }

func TestWrappersAddNoRoundTripsToAReplay(t *testing.T) {
	commits := make([][]string, 200)
	for i := range commits {
		commits[i] = []string{addLine(fmt.Sprint(i))}
	}
	mem := newTable(t, commits...)
	synctest.Test(t, func(t *testing.T) {
		remote := storetest.Distant(mem)
		trips := func(s logstore.Store) int {
			n, _ := remote.Trips(func() { snapshot(t, s, deltalog.SnapshotOptions{}) })
			return n
		}
		want := trips(remote)
		for _, wrapper := range []logstore.Store{unwrappable{remote}, struct{ logstore.Store }{remote}} {
			if got := trips(wrapper); got != want {
				t.Errorf("%d round trips through a %T, and %d without it", got, wrapper, want)
			}
		}
	})
}

func TestOnlyAWrapperThatOpensTailsMakesAFolderRemote(t *testing.T) {
	folder, err := logstore.OpenLocal(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer folder.Close()
	if storekind.IsRemote(unwrappable{folder}) {
		t.Error("a wrapped folder is remote")
	}
	if !storekind.IsRemote(unwrappable{storetest.Distant(folder)}) {
		t.Error("a wrapper hides a remote store")
	}
}
