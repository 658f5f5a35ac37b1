package rowfile

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/records"
	"github.com/deltaskip/deltaskip/schema"
)

// A FolderValue is the value of a partition column, as Hive, Spark and PyArrow put it in a folder's name: site=oslo.
type FolderValue struct {
	Column string
	Text   string // empty for NULL
}

// nullFolder is the value in the name of the folder for NULL.
const nullFolder = "__HIVE_DEFAULT_PARTITION__"

// FolderValues returns the values in the names of the folders of a path.
func FolderValues(dir string) (values []FolderValue) {
	for name := range strings.SplitSeq(filepath.ToSlash(dir), "/") {
		column, text, ok := strings.Cut(name, "=")
		if !ok || column == "" {
			continue
		}
		if text == nullFolder {
			text = ""
		}
		values = append(values, FolderValue{unescape(column), unescape(text)})
	}
	return values
}

// hasFolder reports whether one of some values is that of a column.
func hasFolder(values []FolderValue, column string) bool {
	return slices.ContainsFunc(values, func(v FolderValue) bool { return key(v.Column) == key(column) })
}

// unescape decodes %2F and the like. A name with a stray percent sign wasn't escaped, so it stays.
func unescape(name string) string {
	if plain, err := url.PathUnescape(name); err == nil {
		return plain
	}
	return name
}

// FilesIn returns the files in and below a folder, and their size. They must be Parquet unless the reader's options
// give a format, so that a stray README doesn't become rows. Like Spark, it skips names that begin with _ or a dot.
func FilesIn(ctx context.Context, folder string) (sources []Source, bytes int64, err error) {
	root := folder + string(filepath.Separator) // the folder itself may be a symbolic link
	err = filepath.WalkDir(root, func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case name == root:
			return nil
		case entry.Name() == "_delta_log": // its files may have deleted rows
			return fmt.Errorf("%s is a table: pipe it from deltaskip read --format arrow", filepath.Dir(name))
		case isHidden(entry) && entry.IsDir():
			return fs.SkipDir
		case isHidden(entry) || entry.IsDir():
			return ctx.Err()
		}
		info, err := os.Stat(name)
		if err != nil {
			return err
		}
		if !info.Mode().IsRegular() {
			return fmt.Errorf("%s is not a regular file: give it as a FILE of its own, or move it", name)
		}
		below, err := filepath.Rel(folder, filepath.Dir(name))
		if err != nil {
			return err
		}
		sources = append(sources, Source{
			Name:    name,
			Open:    func(context.Context) (io.ReadCloser, error) { return os.Open(name) },
			Format:  Parquet,
			Folders: FolderValues(below),
			Unused:  FolderValues(folder),
		})
		bytes += info.Size()
		return ctx.Err()
	})
	if err == nil && len(sources) == 0 {
		err = fmt.Errorf("the directory %s has no files: the program that wrote it may have failed", folder)
	}
	return sources, bytes, err
}

func isHidden(entry fs.DirEntry) bool {
	name := entry.Name()
	return name[0] == '.' || name[0] == '_' && !strings.Contains(name, "=")
}

// addFolders adds the columns in the names of folders. Their types are found like those of CSV.
func (c *columns) addFolders(inputs []*input) {
	type value struct {
		column *column
		number float64
	}
	spellings := map[value]string{}
	for _, in := range inputs {
		for _, v := range in.Folders {
			found := c.addText(v.Column)
			if found.guess == nil || v.Text == "" {
				continue
			}
			k := v.kind()
			if k == integer || k == fraction {
				number, _ := strconv.ParseFloat(v.Text, 64) // kind has parsed it
				if other, ok := spellings[value{found, number}]; ok && other != v.Text {
					k = code // as numbers, release=1.1 and release=1.10 would become one partition
				}
				spellings[value{found, number}] = v.Text
			}
			if found.guess.count(k) {
				found.guess.examples[k] = example{text: v.Text, source: "a directory of " + in.Name}
			}
		}
	}
}

// kind returns what the value looks like. The options of CSV don't apply to folders, so a value that would need one is
// text, such as NA or 01-02-2026. So is a date in another form than that of ISO 8601, such as 2026.1.5.
func (v FolderValue) kind() kind {
	var plain dialect
	k := plain.classify(v.Text)
	iso, _ := plain.time(v.Text) // it is empty after an error
	if iso != v.Text || k == missing || k == localNumber || k == localDate {
		return freeText
	}
	return k
}

// withFolders returns a function that adds the values of the input's folders to a batch, and passes it to emit.
func (in *input) withFolders(s *arrow.Schema, emit func(arrow.RecordBatch) error) func(arrow.RecordBatch) error {
	if len(in.Folders)+len(in.Unused) == 0 {
		return emit
	}
	known := namesOf(s)
	return func(batch arrow.RecordBatch) error {
		fields := batch.Schema().Fields()
		has := func(column string) bool {
			return slices.ContainsFunc(fields, func(f arrow.Field) bool { return key(f.Name) == key(column) })
		}
		var added []arrow.Array
		defer func() { datacolumn.Release(added) }()
		for _, v := range slices.Backward(in.Folders) { // the inner folder counts if two have the same column
			field, ok := known.find(v.Column)
			if has(v.Column) || !ok && in.o.IgnoreExtra {
				continue
			}
			if !ok {
				return ExtraColumn(v.Column)
			}
			a, err := v.repeat(field, int(batch.NumRows()), in.o)
			if err != nil {
				return err
			}
			field.Type = a.DataType()
			fields = append(fields, field)
			added = append(added, a)
		}
		if err := in.checkUnused(has, known.has, in.o); err != nil {
			return err
		}
		for _, v := range in.Unused {
			if !has(v.Column) {
				in.o.Note(fmt.Sprintf("The column %s is only in the names of directories, and is not loaded. "+
					"To load it, give the directory that contains them as FILE.", schema.QuoteName(v.Column)))
			}
		}
		arrays := slices.Concat(batch.Columns(), added)
		whole := array.NewRecordBatch(arrow.NewSchema(fields, nil), arrays, batch.NumRows())
		defer whole.Release()
		return emit(whole)
	}
}

// checkUnused refuses to lose a value that only a directory above the source has. has reports whether the source has a
// column, and needs whether the rows should have it.
func (s *Source) checkUnused(has, needs func(column string) bool, o *Options) error {
	for _, v := range s.Unused {
		if v.Text != "" && needs(v.Column) && !has(v.Column) && !o.IgnoreExtra {
			return fmt.Errorf("the column %s is only in the names of directories: to load it, give the directory "+
				"that contains them as FILE; to leave it out, add --ignore-extra", schema.QuoteName(v.Column))
		}
	}
	return nil
}

// CheckFolders refuses the columns that [Reader.Columns] has found if they lack one that only the directories above the
// sources name. The rows need it if it is among wanted, or if new columns are welcome and its values differ.
func (r *Reader) CheckFolders(found, wanted *arrow.Schema, addsColumns bool) error {
	texts := map[string]string{} // the last one of each column
	differs := map[string]bool{}
	for _, in := range r.inputs {
		for _, v := range in.Unused {
			if other, ok := texts[v.Column]; ok && other != v.Text {
				differs[v.Column] = true
			}
			texts[v.Column] = v.Text
		}
	}
	has := namesOf(found).has
	isWanted := namesOf(wanted).has
	needs := func(column string) bool { return isWanted(column) || addsColumns && differs[column] }
	for _, in := range r.inputs {
		if err := in.checkUnused(has, needs, in.o); err != nil {
			return fmt.Errorf("%s: %w", in.Name, err)
		}
	}
	return nil
}

// repeat returns an array with n copies of the value, in the type of its column. The caller releases it.
func (v FolderValue) repeat(column arrow.Field, n int, o *Options) (arrow.Array, error) {
	text := v.Text
	if column.Type.ID() == arrow.BINARY {
		text = base64.StdEncoding.EncodeToString([]byte(text))
	}
	b, err := records.NewJSONBuilder(arrow.NewSchema([]arrow.Field{column}, nil), o.records())
	if err != nil {
		return nil, err
	}
	if bad, ok := errors.AsType[*records.LineError](b.AddTexts([]string{text}, []bool{text == ""})); ok {
		return nil, fmt.Errorf("its directory for column %s: %s", bad.Column, withFlags.Replace(bad.Reason))
	}
	one := b.NewBatch()
	defer one.Release()
	return datacolumn.Repeat(one.Column(0), n, o.Allocator)
}
