// Package urlsecret finds passwords and signatures in URLs. Errors, logs and suggested commands repeat the URL of a
// table or a server, so each parser of such a URL first calls [Check].
//
// It works on the text, because a secret with a slash or a percent sign keeps a URL from being parsed.
package urlsecret

import (
	"errors"
	"regexp"
	"slices"

	"github.com/deltaskip/deltaskip/internal/value/lazy"
)

// Err is the error for a URL with a secret. It doesn't repeat the URL.
var Err = errors.New("a URL can't have a password or a signature, because messages show it: " +
	"set credentials in the environment")

// secretNames end the names of parameters with secrets: those of signed URLs, and the options of other programs.
const secretNames = `sig|signature|token|secret|password|pwd|key|delegation`

// In each pattern, the two groups are the text before and after the secret.
var patterns = []func() *regexp.Regexp{
	// The colon before a password is one that no port follows. abfss://container@account has none. A single letter
	// before a slash is a drive.
	lazy.Regexp(`(://[^/:?\[\s]*:)(?:\d*|\d+[^\d/?&,\s"]\S*|[^\d/\\?\s"]\S*)(@)`),
	lazy.Regexp(`(://[^/:?\[\s]{2,}:)/\S*(@)`),
	// A bucket has no port, and a secret key may begin with anything. filepath.Join leaves a single slash.
	lazy.Regexp(`(?i)(\b(?:s3[an]?|gs|azblob|abfss?|wasbs?):/+[^/:?\s]*:)\S*(@)`),
	// Web servers take a token in place of the user.
	lazy.Regexp(`(?i)(\bhttps?://)[^/:?\s]*(@)`),
	// The addresses of servers may be escaped, or lack their scheme.
	lazy.Regexp(`(?i)([?&](?:endpoint|lock_endpoint|namenodes)=)[^&\s]*(@|%40)`),
	// A signature may have several parameters, so all that follow are secret, too.
	lazy.Regexp(`(?i)(:/.*?\?(?:\S*?[&;])??[\w.-]*(?:` + secretNames + `)=)[^\s"']+()`),
}

// anyPassword also matches a password with spaces or quotes. In a longer text, these would be the end of the URL.
var anyPassword = lazy.Regexp(`://[^/:?]*:[^/?]*@`)

// plainAddress matches a parameter that has only a scheme, a host and perhaps a port, if another parameter follows. The
// groups are the text before and after the scheme's colon.
var plainAddress = lazy.Regexp(`([?&][\w.-]+=\w+):(//(?:\[[\w:.%]+\]|[\w.-]+)(?::\d+)?&[\w.-]+=)`)

// withoutAddresses returns a text in which plain addresses no longer look like URLs. An at sign in a later parameter
// would make their ends look like a user and a password.
func withoutAddresses(text string) string {
	// A match takes the name of the next parameter, which may have an address, too.
	for plainAddress().MatchString(text) {
		text = plainAddress().ReplaceAllString(text, "${1}${2}")
	}
	return text
}

func matchesPattern(text string) bool {
	return slices.ContainsFunc(patterns, func(p func() *regexp.Regexp) bool { return p().MatchString(text) })
}

// Check returns [Err] if a URL has a secret.
func Check(url string) error {
	url = withoutAddresses(url)
	if anyPassword().MatchString(url) || matchesPattern(url) {
		return Err
	}
	return nil
}

// Hide replaces the secrets of the URLs in a text. If there is one, it may also hide some harmless parameters.
func Hide(text string) string {
	if !matchesPattern(withoutAddresses(text)) {
		return text
	}
	for _, p := range patterns {
		text = p().ReplaceAllString(text, "${1}xxxxx${2}")
	}
	return text
}
