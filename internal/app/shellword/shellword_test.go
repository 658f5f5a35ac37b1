package shellword

import (
	"math/rand/v2"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"testing"
)

func TestQuotesForWindows(t *testing.T) {
	for text, want := range map[string]string{
		``:              `""`,
		`C:\my tables`:  `"C:\my tables"`,
		`C:\my tables\`: `"C:\my tables\\"`,
		`it's a&b^`:     `"it's a&b^"`,
		`a" & b`:        `"a"\^"" & b"`,
		`a\"`:           `"a\\"\^"`,
		`%PATH%`:        `^%"PATH"^%`,
	} {
		if got := quoteForWindows(text); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func TestShellReadsRandomWordsBack(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("SKIPPED: words are quoted for cmd.exe here")
	}
	alphabet := []rune("aä1 \t\n'\"\\$%*?~#=,")
	random := rand.New(rand.NewPCG(1, 1))
	var texts, words []string
	for range 500 {
		text := make([]rune, random.IntN(6))
		for i := range text {
			text[i] = alphabet[random.IntN(len(alphabet))]
		}
		texts = append(texts, string(text))
		words = append(words, Of(string(text)))
	}
	out, err := exec.CommandContext(t.Context(), "sh", "-c", "printf '%s|' "+strings.Join(words, " ")).Output()
	got := strings.Split(strings.TrimSuffix(string(out), "|"), "|")
	if err != nil || !slices.Equal(got, texts) {
		t.Errorf("got %q, %v; want %q", got, err, texts)
	}
}
