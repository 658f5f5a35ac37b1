package datafile

import (
	"regexp"
	"strings"
	"testing"
	"unicode"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/delta/filename"
	"github.com/deltaskip/deltaskip/schema"
)

func TestNoFolderLooksHidden(t *testing.T) {
	hash := regexp.MustCompile(`^[0-9a-f]{16}/$`)
	for _, tt := range []struct {
		name, dir string
		columns   []string
		want      string
	}{
		{"an underscore", "_day=1/", []string{"_day"}, "_day=1/"},
		{"escapes in the value", "_day=é/", []string{"_day"}, "_day=%C3%A9/"},
		{"escapes in the name", "año=_1/", []string{"año"}, "a%C3%B1o=_1/"},
		{"both", "_año=1/", []string{"_año"}, "HASH"},
		{"an escape of Hive", "_a%3Ab=1/", []string{"_a:b"}, "HASH"},
		{"a dot at the second level", "a=1/.año=1/", []string{"a", ".año"}, "HASH"},
		{"a space", "_a b=1/", []string{"_a b"}, "HASH"},
		{"a renamed column", "_day=1/", []string{"day"}, "HASH"},
	} {
		got := asciiFolder(tt.dir, tt.columns)
		if hash.ReplaceAllString(got, "HASH") != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

// keptPath matches paths that removes and checkpoints spell like the add. It has the characters and escapes that
// deltalake 0.25.5, 1.2.1 and 1.7.0, and Delta 4.4.0 on Spark, were seen to keep.
var keptPath = regexp.MustCompile(`^([\w!$&'()+,./;=@~-]|%(2[235]|3[CEF]|5[B-E]|60|7[B-D]))+$`)

func TestOtherEnginesKeepThePathOfEveryPartition(t *testing.T) {
	for c := rune(1); c <= unicode.MaxLatin1; c++ {
		text := strings.ReplaceAll("a?b?", "?", string(c))
		name, err := folder(text, &text, schema.Type{Kind: schema.String})
		if err != nil {
			t.Fatal(err)
		}
		dir := asciiFolder(name+"/", []string{text})
		if !keptPath.MatchString(filename.Escape(dir)) {
			t.Errorf("%q has the path %s", text, filename.Escape(dir))
		}
		if again := asciiFolder(dir, []string{text}); again != dir {
			t.Errorf("a compaction moves the rows of %s to %s", dir, again)
		}
		values, err := folderValues(dir + "file")
		if err != nil || values[text] == nil || *values[text] != text {
			t.Errorf("%s doesn't stand for %q: %v", dir, text, err)
		}
	}
}

// A mover starts from the folder of an existing file, whose writer may have escaped nothing.
func TestOtherEnginesKeepThePathOfMovedRows(t *testing.T) {
	table := tableOf(t, "id:int", nil, nil)
	store, _ := newStore(t)
	var name strings.Builder
	for c := rune(1); c <= unicode.MaxASCII; c++ {
		name.WriteRune(c)
	}
	like := &action.Add{Path: filename.Escape("p:" + strings.ReplaceAll(name.String(), `\`, "") + "/file")}
	w := table.NewMover(t.Context(), store, Options{}, like)
	if err := w.Write(batchOf(t, table.ArrowSchema(), `[{"id": 1}]`)); err != nil {
		t.Fatal(err)
	}
	adds, err := w.Close()
	if err != nil {
		t.Fatal(err)
	}
	if got := adds[0].Path; !keptPath.MatchString(got) || !strings.HasPrefix(got, "p%253A") {
		t.Errorf("the rows are in %s", got)
	}
}
