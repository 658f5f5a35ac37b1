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
	// above is set for a folder that is not below the path that the user gave. Its name may have nothing to do with the
	// rows, so it adds no column: it only fills one that the table has.
	above bool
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
		values = append(values, FolderValue{Column: unescape(column), Text: unescape(text)})
	}
	return values
}

// FoldersAbove is like [FolderValues] for a folder that the user gave, or the folder of a file that the user gave.
func FoldersAbove(dir string) []FolderValue {
	values := FolderValues(absolute(dir))
	for i := range values {
		values[i].above = true
	}
	return values
}

// absolute returns a path from the root, so that its folders don't depend on the working directory.
func absolute(path string) string {
	whole, _ := filepath.Abs(path) // without a working directory, a relative path can't be opened either
	return whole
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
			Folders: append(FoldersAbove(folder), FolderValues(below)...),
			IsPart:  true,
		})
		bytes += info.Size()
		return ctx.Err()
	})
	if err == nil && len(sources) == 0 && !isFinished(folder) {
		err = fmt.Errorf("the directory %s has no files: the program that wrote it may have failed", folder)
	}
	return sources, bytes, err
}

// isFinished reports whether a folder belongs to an export whose writer has marked it as complete, as Spark and Hadoop
// do. The marker is above the folders of partitions.
func isFinished(folder string) bool {
	for folder = absolute(folder); ; folder = filepath.Dir(folder) {
		if _, err := os.Stat(filepath.Join(folder, "_SUCCESS")); err == nil {
			return true
		}
		if !strings.Contains(filepath.Base(folder), "=") {
			return false
		}
	}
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
			if v.above && !c.known.has(v.Column) {
				continue
			}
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
	if len(in.Folders) == 0 {
		return emit
	}
	known := namesOf(s)
	return func(batch arrow.RecordBatch) error {
		fields := batch.Schema().Fields()
		has := func(column string) bool {
			identity := known.identity(column)
			return slices.ContainsFunc(fields, func(f arrow.Field) bool { return known.identity(f.Name) == identity })
		}
		var added []arrow.Array
		defer func() { datacolumn.Release(added) }()
		for _, v := range slices.Backward(in.Folders) { // the inner folder counts if two have the same column
			field, ok := known.find(v.Column)
			switch {
			case has(v.Column), !ok && in.o.IgnoreExtra:
				continue
			case !ok && v.above:
				in.o.Note(fmt.Sprintf("The column %s is only in the names of directories, and is not loaded. "+
					"To load it, name it in --schema, with --create or --add-columns.", schema.QuoteName(v.Column)))
				continue
			case !ok:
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
		arrays := slices.Concat(batch.Columns(), added)
		whole := array.NewRecordBatch(arrow.NewSchema(fields, nil), arrays, batch.NumRows())
		defer whole.Release()
		return emit(whole)
	}
}

// AddColumnsOfFolders lets the folders above the given paths add the columns that the rows need: those with one of the
// given names, and those whose values differ between sources. Call it before [Reader.Columns].
func (r *Reader) AddColumnsOfFolders(named []string) {
	needed := map[string]bool{}
	for _, name := range named {
		needed[key(name)] = true
	}
	texts := map[string]string{} // the last one of each column
	for _, in := range r.inputs {
		for _, v := range in.Folders {
			if other, ok := texts[key(v.Column)]; ok && other != v.Text && !r.o.IgnoreExtra {
				needed[key(v.Column)] = true
			}
			texts[key(v.Column)] = v.Text
		}
	}
	for _, in := range r.inputs {
		for i, v := range in.Folders {
			in.Folders[i].above = v.above && !needed[key(v.Column)]
		}
	}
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
