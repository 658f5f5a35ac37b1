// Package hdfsstore is for programs whose tables are all in Hadoop's file system. It speaks WebHDFS, and links no
// vendor's library. Call [Open] with the table's URL.
package hdfsstore

import (
	"cmp"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/deltaskip/deltaskip/cloud/internal/objects"
)

// A Store is the folder of a table. It is safe for concurrent use.
type Store = objects.Store

// ErrURL matches the error for an invalid or unsupported URL.
var ErrURL = objects.ErrURL

// Options configure a store. The zero value works.
type Options struct {
	// Token returns the delegation token for a cluster with Kerberos. It is called for each request, so a program can
	// replace the token before it expires. nil means the contents of the file that $WEBHDFS_DELEGATION_TOKEN_FILE
	// names, which is read for each request, or else $WEBHDFS_DELEGATION_TOKEN.
	Token func(ctx context.Context) (string, error)
	// Transport sends the requests, and may authenticate them. nil means a transport with the usual settings.
	Transport http.RoundTripper
}

// Open opens the folder of a table: hdfs://HOST/PATH, webhdfs://HOST:PORT/PATH, or swebhdfs://… with TLS. It sends no
// request. The caller closes the store.
//
// The name nodes of hdfs://SERVICE are those in $HADOOP_CONF_DIR/hdfs-site.xml, or in the parameter
// namenodes=HOST:PORT,…. The user is the parameter user, $HADOOP_USER_NAME or $USER.
func Open(_ context.Context, table string, o Options) (*Store, error) {
	u, err := objects.Locate(table, "hdfs", "webhdfs", "swebhdfs")
	if err != nil {
		return nil, err
	}
	q := u.Query()
	user := cmp.Or(objects.Cut(q, "user"), os.Getenv("HADOOP_USER_NAME"), os.Getenv("USER"))
	h := &webHDFS{user: user, token: o.Token}
	if h.nameNodes, err = nameNodes(u, objects.Cut(q, "namenodes")); err != nil {
		return nil, fmt.Errorf("cloud: %s: %w", u.Redacted(), err)
	}
	for name := range q {
		return nil, fmt.Errorf("cloud: %s: unknown parameter %q: namenodes and user are known", u.Redacted(), name)
	}
	if h.token == nil {
		h.token = tokenOfEnvironment
	}
	var release func() error
	if o.Transport == nil {
		own := objects.NewTransport()
		o.Transport = own
		release = own.Close
	}
	noRedirects := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	h.client = &http.Client{Transport: o.Transport, CheckRedirect: noRedirects}
	return objects.Open(&backend{h}, u.Path, nil, release)
}

// tokenOfEnvironment returns the delegation token, or an empty string. A token can't renew itself: that takes Kerberos.
func tokenOfEnvironment(context.Context) (string, error) {
	file := os.Getenv("WEBHDFS_DELEGATION_TOKEN_FILE")
	if file == "" {
		return os.Getenv("WEBHDFS_DELEGATION_TOKEN"), nil
	}
	text, err := os.ReadFile(file)
	return strings.TrimSpace(string(text)), err
}

// nameNodes returns the HTTP addresses of the name nodes of a URL:
//
//	the parameter namenodes
//	webhdfs://HOST:PORT, swebhdfs://HOST:PORT (TLS)
//	hdfs://SERVICE   the name nodes of this service in $HADOOP_CONF_DIR/hdfs-site.xml
//	hdfs://HOST:8020 the default port of HTTP on this host, because WebHDFS doesn't use the port of the URL
func nameNodes(u *url.URL, list string) ([]string, error) {
	scheme, port := "http://", "9870"
	if u.Scheme == "swebhdfs" {
		scheme, port = "https://", "9871"
	}
	if list != "" {
		var out []string
		for node := range strings.SplitSeq(list, ",") {
			if !strings.Contains(node, "://") {
				node = scheme + withPort(node, port)
			}
			if n, err := url.Parse(node); err != nil || n.Host == "" || n.Scheme != "http" && n.Scheme != "https" {
				return nil,
					fmt.Errorf("namenodes=%s: write HOST:PORT,HOST:PORT with the ports of WebHDFS, such as 9870", list)
			}
			out = append(out, strings.TrimSuffix(node, "/"))
		}
		return out, nil
	}
	if dir := os.Getenv("HADOOP_CONF_DIR"); dir != "" && u.Port() == "" {
		found, err := serviceNodes(filepath.Join(dir, "hdfs-site.xml"), u.Hostname())
		if err != nil || len(found) > 0 {
			return found, err
		}
	}
	if u.Scheme == "hdfs" {
		return []string{scheme + withPort(u.Hostname(), port)}, nil
	}
	return []string{scheme + withPort(u.Host, port)}, nil
}

// withPort adds a port to a host that has none.
func withPort(host, port string) string {
	if _, _, err := net.SplitHostPort(host); err == nil {
		return host
	}
	return net.JoinHostPort(strings.Trim(host, "[]"), port)
}

// serviceNodes returns the HTTP addresses of the name nodes that a configuration file has for a name service, or none
// if it doesn't know the service.
func serviceNodes(file, service string) ([]string, error) {
	text, err := os.ReadFile(file)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var conf struct {
		Property []struct {
			Name  string `xml:"name"`
			Value string `xml:"value"`
		} `xml:"property"`
	}
	if err := xml.Unmarshal(text, &conf); err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	values := map[string]string{}
	for _, p := range conf.Property {
		values[strings.TrimSpace(p.Name)] = strings.TrimSpace(p.Value)
	}
	kind, scheme := "http", "http://"
	if values["dfs.http.policy"] == "HTTPS_ONLY" {
		kind, scheme = "https", "https://"
	}
	var out []string
	for _, node := range strings.FieldsFunc(values["dfs.ha.namenodes."+service], func(r rune) bool {
		return r == ',' || r == ' '
	}) {
		key := "dfs.namenode." + kind + "-address." + service + "." + node
		if values[key] == "" {
			return nil, fmt.Errorf("%s lacks %s", file, key)
		}
		out = append(out, scheme+values[key])
	}
	return out, nil
}
