package objects

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/deltaskip/deltaskip/internal/store/urlsecret"
	"github.com/deltaskip/deltaskip/logstore"
)

// ErrURL matches the error for an invalid or unsupported URL.
var ErrURL = errors.New("not the URL of a table")

// Locate parses the name of a table in a bucket. It must have one of the schemes, or a name that Hadoop has for them.
func Locate(table string, schemes ...string) (*url.URL, error) {
	u, err := ParseTable(table)
	switch {
	case err != nil:
		return nil, err
	case !slices.Contains(schemes, u.Scheme):
		return nil, fmt.Errorf("cloud: %w: %q: the scheme must be %s://, or another that Spark prints for this store",
			ErrURL, u.Redacted(), schemes[0])
	case u.Host == "":
		return nil, fmt.Errorf("cloud: %w: %q has no bucket or host", ErrURL, u.Redacted())
	}
	return u, checkPath(u.Path)
}

// checkPath returns an error unless a folder of a bucket can have the path.
func checkPath(path string) error {
	if name := strings.Trim(path, "/"); name != "" && logstore.CheckName(name) != nil {
		return fmt.Errorf("cloud: %w: the path %q is not UTF-8, or has an element that is empty, a dot or two dots",
			ErrURL, path)
	}
	return nil
}

// CutBool removes a parameter that is true or false, and returns its value. A missing parameter is false.
func CutBool(q url.Values, name string) (bool, error) {
	text := Cut(q, name)
	value, err := strconv.ParseBool(cmp.Or(text, "false"))
	if err != nil {
		return false, fmt.Errorf("%s=%s: give true or false", name, text)
	}
	return value, nil
}

// Cut removes a parameter, and returns its value.
func Cut(q url.Values, name string) string {
	defer q.Del(name)
	return q.Get(name)
}

// hadoopSchemes maps the schemes of Hadoop's file systems, as Spark prints them, to our own.
var hadoopSchemes = map[string]string{
	"s3a": "s3", "s3n": "s3", "abfss": "azblob", "abfs": "azblob", "wasbs": "azblob", "wasb": "azblob",
	"hdfs": "hdfs", "webhdfs": "webhdfs", "swebhdfs": "swebhdfs",
}

// ParseTable parses the name of a table and converts Hadoop's names to URLs with our own schemes.
func ParseTable(table string) (*url.URL, error) {
	if err := urlsecret.Check(table); err != nil {
		return nil, fmt.Errorf("cloud: %w: %w", ErrURL, err)
	}
	scheme, rest, _ := strings.Cut(table, "://")
	to := hadoopSchemes[strings.ToLower(scheme)]
	if to == "" {
		u, err := url.Parse(table)
		if err != nil {
			return nil, fmt.Errorf("cloud: %w: %w", ErrURL, err)
		}
		return u, nil
	}
	u := parseHadoop(rest)
	u.Scheme = to
	if to == "azblob" {
		return u, azureAccount(u, strings.ToLower(scheme))
	}
	if u.User != nil && to == "s3" {
		return nil, fmt.Errorf(
			"cloud: %w: %s://…@%s: credentials don't belong in the URL: set AWS_ACCESS_KEY_ID and "+
				"AWS_SECRET_ACCESS_KEY", ErrURL, scheme, u.Host)
	}
	return u, nil
}

// parseHadoop parses a name without its scheme. Hadoop doesn't escape any characters, so "%20" stands for itself. Only
// parameters, which Hadoop's names don't have, are escaped.
func parseHadoop(name string) *url.URL {
	name, query, _ := strings.Cut(name, "?")
	authority, path, slash := strings.Cut(name, "/")
	u := &url.URL{Host: authority, RawQuery: query}
	if slash {
		u.Path = "/" + path
	}
	if at := strings.LastIndexByte(authority, '@'); at >= 0 {
		u.User = url.User(authority[:at])
		u.Host = authority[at+1:]
	}
	return u
}

// azureAccount moves the container and the account of CONTAINER@ACCOUNT.dfs.core.windows.net to where azblob:// URLs
// have them. Both of Azure's interfaces, dfs and blob, show the same files.
func azureAccount(u *url.URL, scheme string) error {
	account, domain, _ := strings.Cut(u.Host, ".")
	if u.User.Username() == "" || account == "" {
		return fmt.Errorf("cloud: %w: write %s://CONTAINER@ACCOUNT.dfs.core.windows.net/PATH", ErrURL, scheme)
	}
	q := u.Query()
	if !q.Has("storage_account") {
		q.Set("storage_account", account)
	}
	if domain != "" && !q.Has("domain") {
		q.Set("domain", strings.Replace("."+domain, ".dfs.", ".blob.", 1)[1:])
	}
	u.Host = u.User.Username()
	u.User = nil
	u.RawQuery = q.Encode()
	return nil
}
