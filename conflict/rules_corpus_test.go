package conflict

import (
	"bytes"
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/testing/corpus"
)

// refusedFolders are the tables of other writers with commits that the rules reject, and why that is right.
var refusedFolders = map[string]string{
	"golden/delta-golden/deltalog-getChanges":               "made by hand: change data under writer version 2",
	"golden/delta-golden/deltalog-invalid-protocol-version": "made by hand: reader version 99",
	"golden/delta-rs/simple_table_features":                 "made by hand: reader version 5",
	"golden/delta-rs/table_with_liquid_clustering":          "liquid, a feature before clustering, is not known",
	"golden/delta-rs-err":                                   "made by hand to be in error: catalogOwned",
	"golden/delta-spark/dbr_8_0_non_generated_columns":      "a generation expression that no writer has to honour",
	"golden/delta-spark/identity_test_written_by_version_5": "an identity column that no writer has to honour",
	"golden/kernel-rs-packed/timestamp-partitioned-table":   "a colon in the first element of a relative path",
	"golden/kernel-rs/crc-full":                             "an in-commit timestamp that readers have to ignore",
}

// refusedFolder reports whether a log belongs to a table in refusedFolders.
func refusedFolder(log string) bool {
	for folder := range refusedFolders {
		if strings.Contains(filepath.ToSlash(log)+"/", "/"+folder+"/") {
			return true
		}
	}
	return false
}

// TestCommitsOfOtherWritersKeepTheRules applies the rules to the commits that released writers wrote.
func TestCommitsOfOtherWritersKeepTheRules(t *testing.T) {
	checker, err := NewChecker(nil, Options{Table: "t"})
	if err != nil {
		t.Fatal(err)
	}
	var commits, adds, refused int
	for _, root := range corpus.Each(t, "golden", "conflicts", "skipping", "writers", "branches") {
		err := filepath.WalkDir(root, func(name string, d fs.DirEntry, err error) error {
			if err != nil || !d.IsDir() || d.Name() != "_delta_log" {
				return err
			}
			c, a, r := judge(t, checker, name)
			commits, adds, refused = commits+c, adds+a, refused+len(r)
			if len(r) > 0 && !refusedFolder(name) {
				t.Errorf("%s: %v", name, r)
			}
			return fs.SkipDir
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	t.Logf("%d commits with %d adds, %d refused", commits, adds, refused)
}

// judge applies the rules to the commits of one log, up to the first commit that cannot be read. It returns why some
// are rejected.
func judge(t *testing.T, checker *Checker, log string) (commits, adds int, refused []error) {
	names, err := filepath.Glob(filepath.Join(log, strings.Repeat("[0-9]", 20)+".json"))
	if err != nil {
		t.Fatal(err)
	}
	read := Transaction{ReadVersion: -1}
	for _, name := range names {
		data, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		txn := read
		for a, err := range action.All(bytes.NewReader(data), 0) {
			if err != nil {
				return commits, adds, refused
			}
			switch a := a.(type) {
			case *action.CommitInfo:
				txn.CommitInfo = a
				continue
			case *action.Add:
				adds++
			}
			txn.Actions = append(txn.Actions, a)
		}
		c, err := checker.newCandidate(&txn)
		if err != nil {
			return commits, adds, refused
		}
		commits++
		if err := cmp.Or(checkReadable(c), checker.checkRules(c)); err != nil {
			refused = append(refused, fmt.Errorf("%s: %w", filepath.Base(name), err))
		}
		read = Transaction{ReadVersion: c.next, Protocol: c.protocol, Metadata: c.metadata}
	}
	return commits, adds, refused
}
