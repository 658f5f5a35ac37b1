package deltalog_test

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"regexp"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/delta/logpath"
	"github.com/deltaskip/deltaskip/internal/log/logline"
	"github.com/deltaskip/deltaskip/logstore"
)

// soundLines has a line of each kind of action. answers is a checksum of what the parsers make of its damaged
// forms, with the texts of all errors.
var soundLines = []struct {
	line    string
	answers uint32
}{
	{`{"add":{"path":"a%20b","partitionValues":{"d":"1","e":null},"size":7,"dataChange":true,` +
		`"stats":"{\"s\":\"a\\\"\u00e9\ud83c\udf3c\"}","x":[1,{"y":null}]}}`, 0xd6fa54cd},
	{`{"remove":{"path":"a","deletionTimestamp":5,"extendedFileMetadata":true,"partitionValues":{"d":"\n"},"size":7,` +
		`"stats":"{\"é\":2}","deletionVector":{"storageType":"u","pathOrInlineDv":"v","offset":1}},` +
		`"add":null}`, 0xa5ca68d8},
	{`{"cdc":{"path":"c","tags":{},"size":1}}`, 0xab735029},
	{`{"metaData":{"id":"1","format":{"options":{"a":"b"}},"partitionColumns":["a","b"],"createdTime":1}}`, 0xe4b4f94e},
	{`{"protocol":{"minReaderVersion":3,"minWriterVersion":7,"writerFeatures":[]}}`, 0x6ec627bc},
	{`{"commitInfo":{"timestamp":1,"operationParameters":{"p":"[]"}}}`, 0x8c32c5ca},
	{` { "other" : {"size":1} , "txn" : { "appId" : "a" , "version" : 1 } } `, 0x4f4bca2d},
}

// damaged returns a line with each token replaced, with a further member in each place, and cut at each byte.
func damaged(line string) (all []string) {
	nested := func(depth int) string { return strings.Repeat("[", depth) + strings.Repeat("]", depth) }
	long := func(bytes int) string { return `"` + strings.Repeat("a", bytes) + `"` }
	values := []string{
		"", "null", "nul", "true", "-1", "01", "1.0", "2147483648", "9223372036854775808", `""`, `"../x"`, `"\ud800"`,
		`"\q"`, "\"\xff\"", "{}", `["a",1]`, `{"path":"p"}`, `{"\ud800":"b"}`, `{"a":"b`,
		nested(997), nested(998), nested(999), nested(1000), long(16 << 10), long(16<<10 + 1),
	}
	keys := []string{
		"path", `p\u0061th`, `\ud800`, "size", "stats", "tags", "deletionVector", "storageType", "pathOrInlineDv",
		"offset", "remove", "x",
	}
	tokens := regexp.MustCompile(`"(?:[^"\\]|\\.)*"|\w+|.`)
	for _, span := range tokens.FindAllStringIndex(line, -1) {
		before, token, after := line[:span[0]], line[span[0]:span[1]], line[span[1]:]
		for _, value := range values {
			all = append(all, before+value+after)
			for _, key := range keys {
				member := `"` + key + `":` + value
				switch token {
				case "{":
					all = append(all, before+token+member+","+after)
				case "}":
					all = append(all, before+","+member+token+after)
				}
			}
		}
	}
	for end := range len(line) {
		all = append(all, line[:end])
	}
	return all
}

func TestDamagedLinesKeepTheirAnswers(t *testing.T) {
	for _, sound := range soundLines {
		answers := crc32.NewIEEE()
		for _, text := range damaged(sound.line) {
			checkLineOfCommit(t, []byte(text))
			a, err := action.Parse([]byte(text))
			if err == nil {
				answers.Write(action.Append(nil, a))
			}
			_, refusal := deltalog.ParseCommit(1, logstore.Entry{Name: "commit"}, []byte(text))
			fmt.Fprintln(answers, err, refusal)
		}
		if got := answers.Sum32(); got != sound.answers {
			t.Errorf("%s: the answers have the checksum %#x, want %#x", sound.line, got, sound.answers)
		}
	}
}

func FuzzLineOfCommit(f *testing.F) {
	for _, sound := range soundLines {
		f.Add([]byte(sound.line))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		line, _, _ := bytes.Cut(text, []byte("\n"))
		checkLineOfCommit(t, line)
	})
}

// checkLineOfCommit makes sure that a commit of one line is refused if, and only if, the scanner or action.Parse
// refuses the line. Adds are only scanned.
func checkLineOfCommit(t *testing.T, text []byte) {
	text = bytes.TrimSpace(text)
	var line logline.Line
	want := line.Scan(text)
	if want == nil && (line.Kind == logline.Add || line.Kind == logline.Remove) {
		want = logpath.CheckInside(line.Path)
	}
	if want == nil && line.Kind != logline.Add && len(text) > 0 {
		if _, err := action.Parse(text); !errors.Is(err, action.ErrEmpty) {
			want = err
		}
	}
	_, got := deltalog.ParseCommit(1, logstore.Entry{Name: "commit"}, text)
	if (got == nil) != (want == nil) || got != nil && !errors.Is(got, deltalog.ErrCorrupt) {
		t.Fatalf("%.300q: got %v, want %v", text, got, want)
	}
}
