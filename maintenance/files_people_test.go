package maintenance_test

import (
	"slices"
	"testing"

	"github.com/deltaskip/deltaskip/internal/delta/filename"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/maintenance"
)

func namesOf(files []logstore.Entry) (names []string) {
	for _, e := range files {
		names = append(names, e.Name)
	}
	return names
}

// vacuum runs a vacuum that also takes the foreign files.
func (t *testTable) vacuum(test *testing.T) *maintenance.Unused {
	u := must(maintenance.FindUnused(test.Context(), t.log, maintenance.FilesOptions{Now: t.now}))
	u.IncludeForeign()
	if _, _, err := u.Delete(test.Context()); err != nil {
		test.Fatal(err)
	}
	return u
}

// Invariant 6.
func TestVacuumTakesOrphansAndSparesPeoplesFiles(t *testing.T) {
	const (
		id      = "0f8fad5b-d9cb-469f-a165-70867728950e"
		ofSpark = "part-00000-" + id + "-c000.snappy.parquet"
		ofTrino = "20240101_123456_00001_abcde_" + id
	)
	orphans := []string{
		ofSpark, "p=1/q=a%3Ab/" + ofSpark, "Zq/" + ofSpark, "aB3dE/" + ofSpark,
		"part-00003-tid-4385930471-" + id + "-12-1.c000.zstd.parquet",
		"part-00001-" + id + "-c000.snappy.parquet#2", "0-" + id + "-0.parquet",
		ofTrino, "p=1/" + ofTrino, "_change_data/" + ofTrino,
		"part-" + id + "-0.snappy.parquet", id + "-000.parquet", id + ".parquet",
		"deletion_vector_" + id + ".bin", "x7/deletion_vector_" + id + ".bin",
		"_change_data/p=1/cdc-00000-" + id + ".c000.snappy.parquet", "Zq/cdc-00000-" + id + ".c000.parquet",
		ofSpark + ".crc", "p=1/." + ofSpark + ".0123456789abcdef.tmp",
		filename.New("t", "any/folder/", 0),
	}
	peoples := []string{
		"README", "thesis.docx", "export.parquet", "p=1/export.parquet", "part-00000.parquet", "notes.bin",
		"_change_data/notes.txt", id + ".jpg", "export-" + id + ".parquet", ofSpark + ".bak", "Copy of " + ofSpark,
		"old/" + ofSpark, "backup/p=1/" + ofSpark, "p=1/backup/" + ofSpark, id + "/data.parquet",
		"backup/deletion_vector_" + id + ".bin", "backup/" + filename.New("t", "", 0),
	}
	table := newTable(t, map[string]string{"delta.randomizeFilePrefixes": "true", "delta.randomPrefixLength": "5"})
	for _, name := range slices.Concat(orphans, peoples) {
		table.put(name)
	}
	table.expireAll()
	u := table.vacuum(t)
	if kept := namesOf(u.Kept); !slices.Equal(kept, slices.Sorted(slices.Values(peoples))) {
		t.Errorf("kept: %q", kept)
	}
	table.expect(true, peoples...)
	table.expect(false, orphans...)
}

// Invariant 6.
func TestVacuumTakesForeignFilesOnlyOnRequest(t *testing.T) {
	const ofSpark = "part-00000-0f8fad5b-d9cb-469f-a165-70867728950e-c000.snappy.parquet"
	foreign := []string{ofSpark, "snapshot=2026-01/" + ofSpark}
	include, spare := (*maintenance.Unused).IncludeForeign, (*maintenance.Unused).SpareForeign
	for name, tt := range map[string]struct {
		calls []func(*maintenance.Unused)
		stay  bool
	}{
		"default":        {nil, true},
		"included":       {[]func(*maintenance.Unused){include}, false},
		"included twice": {[]func(*maintenance.Unused){include, include}, false},
		"spared again":   {[]func(*maintenance.Unused){include, spare}, true},
		"included again": {[]func(*maintenance.Unused){spare, include, spare, include}, false},
	} {
		t.Run(name, func(t *testing.T) {
			table := newTable(t, nil)
			own := filename.New("t", "", 0)
			for _, name := range append(foreign, own) {
				table.put(name)
			}
			table.expireAll()
			u := must(maintenance.FindUnused(t.Context(), table.log, maintenance.FilesOptions{Now: table.now}))
			for _, call := range tt.calls {
				call(u)
			}
			files, bytes, err := u.Delete(t.Context())
			if err != nil || files != int64(len(u.Files)) || bytes != u.Bytes || !slices.Equal(u.Foreign, foreign) {
				t.Errorf("deleted %d files and %d bytes of %+v: %v", files, bytes, u, err)
			}
			table.expect(tt.stay, foreign...)
			table.expect(false, own)
		})
	}
}

func TestVacuumSparesAShortFolderUnlessWritersChooseSuchNames(t *testing.T) {
	const name = "v1/part-00000-0f8fad5b-d9cb-469f-a165-70867728950e-c000.snappy.parquet"
	for _, tt := range []struct {
		key, value string
		stays      bool
	}{
		{"delta.randomizeFilePrefixes", "false", true},
		{"delta.randomizeFilePrefixes", "true", false},
		{"delta.columnMapping.mode", "none", true},
		{"delta.columnMapping.mode", "name", false},
	} {
		t.Run(tt.key+"="+tt.value, func(t *testing.T) {
			table := newTable(t, map[string]string{tt.key: tt.value})
			table.put(name)
			table.expireAll()
			table.vacuum(t)
			table.expect(tt.stays, name)
		})
	}
}

func TestVacuumTakesRemovedFilesWhateverTheirNames(t *testing.T) {
	names := []string{"export.parquet", "000000_0", "old/data.pq"}
	for _, tombstones := range []string{"", "nextWeek commit prune"} {
		table := newTable(t, nil)
		for _, name := range names {
			table.commit(table.written(name))
			table.commit(table.remove(name))
		}
		table.play(t, tombstones)
		table.expireAll()
		table.vacuum(t)
		table.expect(false, names...)
	}
}
