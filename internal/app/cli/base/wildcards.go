package base

import (
	"fmt"
	"path/filepath"
	"runtime"
	"strings"
	"unicode"
)

// ExpandWildcards replaces arguments such as *.csv by the names that they match, if the system leaves that to programs.
// Windows does, and no name there can contain * or ?.
func ExpandWildcards(args []string) ([]string, error) {
	if runtime.GOOS != "windows" {
		return args, nil
	}
	return expandWildcards(args)
}

func expandWildcards(args []string) ([]string, error) {
	var names []string
	for _, arg := range args {
		volume := filepath.VolumeName(arg) // it may be \\?\C:
		path := arg[len(volume):]
		if !strings.ContainsAny(path, "*?") || strings.Contains(path, ":") { // a URL may have parameters
			names = append(names, arg)
			continue
		}
		matches, err := filepath.Glob(volume + globPattern(strings.TrimRight(path, `/\`)))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", arg, err)
		}
		if len(matches) == 0 {
			return nil, fmt.Errorf("no file or directory matches %s", arg)
		}
		names = append(names, matches...)
	}
	return names, nil
}

// globPattern translates a path with wildcards for [filepath.Glob]. On Windows, brackets are plain characters, and
// *.csv also matches SALES.CSV.
func globPattern(path string) string {
	// The system finds the folders before the first special character. Glob itself compares all names after them.
	folder, _ := filepath.Split(path[:strings.IndexAny(path, "*?[")])
	var pattern strings.Builder
	for _, r := range path[len(folder):] {
		if r == '[' || unicode.IsLetter(r) {
			fmt.Fprintf(&pattern, "[%c%c%c]", r, unicode.ToLower(r), unicode.ToUpper(r))
		} else {
			pattern.WriteRune(r)
		}
	}
	return folder + pattern.String()
}
