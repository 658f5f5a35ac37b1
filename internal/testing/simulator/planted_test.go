package simulator

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/internal/testing/allcases"
)

var plantedFlag = flag.Bool("planted",
	false, "plant bugs in the project, one after another, and see that the tests find each: takes minutes")

// A bug is a bug to plant. It replaces a text that occurs exactly once in a file.
type bug struct {
	name     string
	file     string // relative to the module's root
	old, new string
	mode     string // the mode in which the bug shows; empty for a bug of shared versions
	test     string // a test beside the file that finds the bug; empty if the simulator does
	law      string // the law of cost that the bug breaks, if any
}

var bugs = []bug{
	{
		name: "a writer that has read of a pause doesn't look for it", mode: "stats",
		file: "internal/commit/pacing/claims.go", old: "case c.Suspected:", new: "case false:",
	},
	{
		name: "files that a winner adds are not looked at", mode: "stats", file: "conflict/check_files.go",
		old: "	if !t.countsAdds(w) ||", new: "	if true || !t.countsAdds(w) ||",
	},
	{
		name: "a file that a winner removes is not one that was read", mode: "stats", file: "conflict/check_files.go",
		old: "		if read, ok := t.read.files[path]; ok {",
		new: "		if read, ok := t.read.files[path]; ok && false {",
	},
	{
		name: "every winner that removes no file counts as blind", mode: "stats", file: "conflict/winner.go",
		old: "	return flag != nil && *flag\n}", new: "	return flag == nil || *flag || !*flag\n}",
	},
	{
		name: `"exists" is the last word`, mode: "stats", file: "conflict/commit_state.go",
		old: "exists: contested,", new: "exists: idle,",
	},
	{
		name: "bounds stay tight when rows have gone (the wide-bounds rule)", mode: "row level",
		file: "colstats/statistics.go",
		old:  `	if err != nil || strings.TrimSpace(stats) == "" {`,
		new:  `	if true || err != nil || strings.TrimSpace(stats) == "" {`,
	},
	{
		name: "a row that the winner marked may be one that the loser read (the write-skew rule)", mode: "merged marks",
		file: "conflict/rowcheck_merge.go",
		old:  "marked.added.Cardinality() > 0 &&", new: "marked.added.Cardinality() < 0 &&",
	},
	{
		name: "rows that were gone before count as marked by both (the base subtraction)", mode: "merged marks",
		file: "conflict/rowcheck_merge.go",
		old:  "case marked.added.Intersects(own):",
		new:  "case marked.added.Intersects(own) || marked.before.Cardinality() > 0:",
	},
	{
		name: "a compaction's source is taken for untouched before (the base subtraction)", mode: "rearranged",
		file: "conflict/rowcheck_compaction.go",
		old:  "g.locate(source, left, after.AndNot(before))", new: "g.locate(source, left, after)",
	},
	{
		name: "a winner's vector need not have grown (the grown-only rule)", mode: "merged marks",
		file: "conflict/rowcheck_merge.go",
		old:  "restored > 0 {", new: "restored > 0 && !ofWinner {",
	},
	{
		name: "a loser's vector need not have grown (the grown-only rule)", mode: "merged marks",
		file: "conflict/rowcheck_merge.go",
		old:  "restored > 0 {", new: "restored > 0 && ofWinner {",
	},
	{
		name: "rows clear a file that both sides write again (check 9 under RemovedRows)", mode: "removed rows",
		file: "conflict/check_files.go",
		old:  "RemovedRows && t.read.adds.get(path) == nil && t.read.removes.get(path) == nil {", new: "RemovedRows {",
	},
	{
		name: "a compacted file may be added again (the known-path rule under Rearranged)", mode: "rearranged",
		file: "conflict/rowcheck_compaction.go",
		old:  "		if t.read.adds.get(f.path) != nil { //", new: "		if false { //",
	},
	{
		name: "a commit that only adds files can rearrange rows", mode: "rearranged", file: "conflict/rowcheck.go",
		old: "	if len(r.w.Removes) == 0 || !r.enabled() {",
		new: `	if len(r.w.Removes) == 0 || !r.enabled() {
		if r.w.operation == "OPTIMIZE" {
			r.settledAdds = map[int64]bool{}
			r.settleAll()
		}`,
	},
	{
		name: "shared: members are not checked against each other", file: "conflict/commit_version.go",
		old: "	if t.blind { //", new: "	if true { //",
	},
	{
		name: "shared: a member is rebased over members of a version that may lose", file: "conflict/commit_version.go",
		old: "	t = t.clone()\n", new: "", test: "TestAMemberKeepsNoMarksOfAVersionThatHasLost",
	},
	{
		name: "shared: a collector doesn't look for earlier decisions", file: "conflict/commit_shared_check.go",
		old: "_, ok := decides(c, p.offerName)", new: "ok := false",
	},
	{
		name: "shared: a collector skips a winner", file: "conflict/commit_shared_check.go",
		old: "err = m.checker.against(ctx, m.candidate, w)", new: "m.candidate.next = w.Version + 1",
	},
	{
		name: "shared: an insert shares a version with a delete", file: "conflict/commit_version_kind.go",
		old: "effect: effectOf(t.actions), ", new: "",
	},
	{
		name: "shared: giving up takes an offer back", file: "conflict/commit_state.go",
		old: "makeOffer: offered,", new: "makeOffer: idle, returned: idle,",
	},
	{
		name: "shared: Resolve calls an offer lost without withdrawing it", file: "conflict/commit_shared_writer.go",
		old: "	txn, err := c.Begin(ctx)\n", new: "	if true {\n		return Lost, nil\n	}\n	txn, err := c.Begin(ctx)\n",
	},
}

// bugsOfGroups are found by TestGroupsOfChanges, unless they name a test.
var bugsOfGroups = []bug{
	{
		name: "group: a joined span lacks its older half", file: "conflict/commit_version.go",
		old: "		last.from = before.from\n", new: "",
	},
	{
		name: "group: a member that conflicts with an earlier one is told that it is committed",
		file: "conflict/commit_fold.go",
		old:  "			case joined:\n", new: "			case joined || len(v.members) > 0:\n",
	},
	{
		name: "group: an offer that is accepted in part counts as accepted", file: "conflict/commit_shared_writer.go",
		old: "commit := d.commits[g.idOf(m)]; commit != nil {",
		new: "commit := cmp.Or(d.commits[g.idOf(m)], d.commits[o.txnIDs[0]]); commit != nil {",
	},
	{
		name: "group: a caller that leaves an offer is told the id of its group", file: "conflict/commit_loop.go",
		old: "TxnID: g.idOf(m), Offer:", new: "TxnID: g.id, Offer:",
	},
	{
		name: "group: the transaction of a caller that has left stays in the version", file: "conflict/commit_loop.go",
		old: "if !g.tellCallers() {", new: "if !g.tellCallers() && false {",
		test: "TestTheMarksOfACallerWhoLeftAreNotWritten",
	},
	{
		name: "group: a write in doubt is repeated with other vectors", file: "conflict/commit_fold.go",
		old: "	if g.state != idle {", new: "	if false {", test: "TestAGroupInDoubtWritesTheSameCommitAgain",
	},
	{
		name: "group: a later batch overtakes one that is left out", file: "conflict/commit_group.go",
		old: "		a.constraints.reserveBatches(t)\n", new: "", test: "TestNoBatchOvertakesAnEarlierOne",
	},
	{
		name: "group: the name of a file identifies it before its commit", file: "conflict/candidate_drafts.go",
		old: "	if t.blind {", new: "	if true {",
	},
	{
		name: "group: the committer keeps its caller's slices", file: "conflict/commit_group.go",
		old: "txn = txn.detached()", new: "txn = new(*txn)",
	},
}

// bugsOfBundles are found by TestCallersOfOneProcess.
var bugsOfBundles = []bug{
	{
		name: "bundle: a row that was updated counts as moved", file: "internal/table/transact/bundle_check.go",
		old: "slices.IndexFunc(come, r.Equal)", new: "max(slices.IndexFunc(come, r.Equal), 0)",
	},
	{
		name: "bundle: members are not checked against each other", file: "internal/table/transact/bundle.go",
		old: "if t.now == valid && b.writes.Touches(", new: "if false && b.writes.Touches(",
	},
	{
		name: "bundle: rows that others added are ignored", file: "internal/table/transact/bundle_check.go",
		old: "d.gone.Touches(reads...) || d.come.Touches(reads...)", new: "d.gone.Touches(reads...)",
	},
	{
		name: "bundle: rows that others deleted are ignored", file: "internal/table/transact/bundle_check.go",
		old: "d.gone.Touches(reads...) || d.come.Touches(reads...)", new: "d.come.Touches(reads...)",
	},
	{
		name: "bundle: a rerun is used again after a lost commit", file: "internal/table/transact/bundle.go",
		old: "t.lose(ctx, t.conflictWithVersion(b.snapshot.Txn.ReadVersion, &overlay.Overlay{}))", new: "t.now = valid",
	},
	{
		name: "bundle: the commit has only the reads of writes", file: "internal/table/transact/bundle.go",
		old: "Reads: b.reads}", new: "Reads: b.writes.Removes}",
	},
	{
		name: "bundle: every row that was read counts as marked", file: "internal/table/change/effect.go",
		old: "marksRowsRead = o.Removes.Covers(reads)", new: "marksRowsRead = true",
	},
	{
		name: "bundle: a function's writes count although it refused", file: "internal/table/transact/bundle.go",
		old: "	if c.t.tx.refusal == nil {\n		b.writes.Apply", new: "	if true {\n		b.writes.Apply",
	},
}

// bugsOfVacuums are found by TestVacuums.
var bugsOfVacuums = []bug{
	{
		name: "vacuum: a pause endangers no file", file: "conflict/commit_files.go",
		old: " || pause && hasFileTimes(txn)", new: " || pause && false",
	},
	{
		name: "vacuum: another engine's VACUUM chooses no file", file: "internal/log/hazards/sweeps.go",
		old: "return m.starts && !m.expired() &&", new: "return false &&",
	},
	{
		name: "vacuum: commits since the search are ignored", file: "maintenance/garbage.go",
		old: "posted.Contested[e.Name] || g.needed.has(e.Name)", new: "posted.Contested[e.Name]",
	},
	{
		name: "vacuum: every file in the folder is the table's", file: "maintenance/garbage.go",
		old: "if g.removed.has(e.Name) ||", new: "if true ||",
	},
}

// bugsOfIndexes show only with more reads than the simulator's transactions have.
var bugsOfIndexes = []bug{
	{
		name: "index: a tree that gives up has the last word", test: "TestNoRowIsLostWhenTheTreeGivesUp",
		file: "internal/kernel/boxes/index.go", old: "if found || tested < len(list) {", new: "if true {",
	},
	{
		name: "index: a box with an upper limit stands for NaN", test: "TestIndexKeepsFilesWithNaN",
		file: "vectorized/index.go", old: "case n.test.nan && !toGreatest:", new: "case false:",
	},
	{
		name: "index: undecided files are skipped", test: "TestIndexLeavesUndecidedFilesToTheKernels",
		file: "vectorized/index.go", old: "todo[w] = undecided", new: "todo[w] = 0",
	},
}

// bugsOfCosts change no answer. The usual run of the laws of cost finds them.
var bugsOfCosts = []bug{
	{
		name: "costs: close ranges share no request", law: "requests",
		file: "internal/parquet/ahead/buffer.go", old: "gap = 128 << 10", new: "gap = 0",
	},
	{
		name: "costs: requests have 64 KiB", law: "requests",
		file: "internal/parquet/ahead/buffer.go", old: "RequestBytes = 2 << 20", new: "RequestBytes = 64 << 10",
	},
	{
		name: "costs: a listing keeps every file", law: "memory", file: "conflict/list.go",
		old: "		program, err := compileListing(",
		new: `var kept []ListedFile
			deliver := yield
			yield = func(file ListedFile, err error) bool {
				kept = append(kept, file)
				return deliver(file, err)
			}
			program, err := compileListing(`,
	},
}

// bugsOfRates only slow down rival writers. TestRates and TestCatchingUp find them.
var bugsOfRates = []bug{
	{
		name: "rates: no replica waits for its turn", file: "conflict/commit_rotation.go",
		old: "step.Act == pacing.Write ||", new: "step.Act == pacing.Write || step.For == pacing.ForTurn ||",
	},
	{
		name: "rates: replicas go on offering changes of a hot row", file: "conflict/commit_rotation.go",
		old: "if c.isClash(commit) ||", new: "if false &&",
	},
	{
		name: "rates: a writer makes no claim during a check", file: "conflict/commit_wait.go",
		old: "	v.Lead = lead\n", new: "	return\n",
	},
	{
		name: "rates: a table reads the files of winners one by one", file: "conflict/rowcheck_prefetch.go",
		old: "cache != nil && !cache.Public", new: "cache != nil && false",
	},
}

var allBugs = slices.Concat(bugs, bugsOfGroups, bugsOfBundles, bugsOfVacuums, bugsOfIndexes, bugsOfCosts, bugsOfRates)

// finder returns the arguments of go test that find the bug, and a text that the failure prints.
func (b bug) finder() (args []string, found string) {
	simulate := func(test string) []string {
		return []string{"./internal/testing/simulator", "-run", test, "-runs", "3000", "-seed", fmt.Sprint(*seedFlag)}
	}
	switch {
	case b.law != "":
		return []string{"./internal/testing/costs", "-run", "TestLaws", "-failfast"}, "law of " + b.law + " is broken"
	case b.test != "":
		return []string{"./" + filepath.Dir(b.file), "-run", b.test}, "--- FAIL: " + b.test
	case slices.Contains(bugsOfGroups, b):
		return simulate("TestGroupsOfChanges"), "anomaly:"
	case slices.Contains(bugsOfBundles, b):
		return simulate("TestCallersOfOneProcess"), "anomaly:"
	case slices.Contains(bugsOfVacuums, b):
		return simulate("TestVacuums$"), "anomaly:"
	case slices.Contains(bugsOfRates, b):
		return append(simulate("TestRates|TestCatchingUp"), "-failfast"), "out of bounds"
	case b.mode == "":
		return simulate("TestSharedVersions"), "anomaly:"
	}
	return simulate("TestSimulator/" + b.mode + "$"), "without transactions"
}

// Planting the bugs takes minutes, so it is done seldom. This test notices at once that the source has changed.
func TestBugsMatchTheSource(t *testing.T) {
	for _, b := range allBugs {
		text, err := os.ReadFile(filepath.Join("../../..", filepath.FromSlash(b.file)))
		if n := strings.Count(string(text), b.old); err != nil || n != 1 {
			t.Errorf("%s: the text to replace stands %d times in %s: %v", b.name, n, b.file, err)
		}
	}
}

// TestPlantedBugs plants each bug, without touching the module's files, and runs the test that has to find it.
//
//	go test ./internal/testing/simulator -run TestPlantedBugs -planted -v -timeout 60m
func TestPlantedBugs(t *testing.T) {
	if !*plantedFlag {
		t.Skip("SKIPPED: takes minutes; run it with -planted")
	}
	root, err := filepath.Abs("../../..")
	if err != nil {
		t.Fatal(err)
	}
	for _, b := range allBugs {
		t.Run(b.name, func(t *testing.T) {
			path := filepath.Join(root, filepath.FromSlash(b.file))
			text, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			if n := strings.Count(string(text), b.old); n != 1 {
				t.Fatalf("the text to replace stands %d times in %s:\n%s", n, b.file, b.old)
			}
			dir := t.TempDir()
			broken := filepath.Join(dir, filepath.Base(b.file))
			if err := os.WriteFile(broken, []byte(strings.Replace(string(text), b.old, b.new, 1)), 0o600); err != nil {
				t.Fatal(err)
			}
			overlay, err := json.Marshal(map[string]map[string]string{"Replace": {path: broken}})
			if err != nil {
				t.Fatal(err)
			}
			list := filepath.Join(dir, "overlay.json")
			if err := os.WriteFile(list, overlay, 0o600); err != nil {
				t.Fatal(err)
			}
			args, found := b.finder()
			cmd := exec.CommandContext(t.Context(), "go", "test", "-overlay", list, "-vet=off")
			cmd.Args = append(cmd.Args, args...)
			cmd.Dir = root
			cmd.Env = append(cmd.Environ(), "RAPID_NOFAILFILE=true") // later runs would replay such a file
			cmd.Env = append(cmd.Env, allcases.Variable+"=1")
			out, err := cmd.CombinedOutput()
			switch {
			case err == nil:
				t.Errorf("nothing was found:\n%s", out)
			case !strings.Contains(string(out), found):
				t.Errorf("the test failed for another reason:\n%s", out)
			default:
				lines := strings.SplitN(string(out), "\n", 6)
				t.Logf("found:\n%s", strings.Join(lines[:len(lines)-1], "\n"))
			}
		})
	}
}
