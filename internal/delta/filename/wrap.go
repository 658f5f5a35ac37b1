package filename

import (
	"fmt"
	"net/url"
	"strings"
)

// Wrap says what has failed on a file, as in "reading FILE: cause". It names the file once, although the errors of
// stores may begin with its name. file may be a path of the log, which is escaped.
func Wrap(doing, file string, err error) error {
	name, _ := url.PathUnescape(file)
	if strings.HasPrefix(err.Error(), name+": ") {
		return fmt.Errorf("%s %w", doing, err)
	}
	return fmt.Errorf("%s %s: %w", doing, file, err)
}
