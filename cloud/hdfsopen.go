package cloud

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
)

func openHDFS(_ context.Context, u *url.URL) (backend, func() error, error) {
	q := u.Query()
	for name := range q {
		if name != "namenodes" && name != "user" {
			return nil, nil, fmt.Errorf("unknown parameter %q: namenodes and user are known", name)
		}
	}
	nodes, err := nameNodes(u, q.Get("namenodes"))
	if err != nil {
		return nil, nil, err
	}
	identity := url.Values{}
	if token := os.Getenv("WEBHDFS_DELEGATION_TOKEN"); token != "" {
		identity.Set("delegation", token)
	} else if user := cmp.Or(q.Get("user"), os.Getenv("HADOOP_USER_NAME"), os.Getenv("USER")); user != "" {
		identity.Set("user.name", user)
	}
	transport := http.DefaultTransport.(*http.Transport).Clone()
	manyConnections(transport)
	client := &http.Client{Transport: transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	closeClient := func() error { transport.CloseIdleConnections(); return nil }
	return &hdfsBackend{&webHDFS{client: client, nameNodes: nodes, identity: identity}}, closeClient, nil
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
		for _, node := range strings.Split(list, ",") {
			if !strings.Contains(node, "://") {
				node = scheme + withPort(node, port)
			}
			if n, err := url.Parse(node); err != nil || n.Host == "" || n.Scheme != "http" && n.Scheme != "https" {
				return nil, fmt.Errorf("namenodes=%s: write HOST:PORT,HOST:PORT with the ports of WebHDFS, such as 9870", list)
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

// serviceNodes returns the HTTP addresses of the name nodes that a configuration file has for a name service, or none if it
// doesn't know the service.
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
	for _, node := range strings.FieldsFunc(values["dfs.ha.namenodes."+service], func(r rune) bool { return r == ',' || r == ' ' }) {
		key := "dfs.namenode." + kind + "-address." + service + "." + node
		if values[key] == "" {
			return nil, fmt.Errorf("%s lacks %s", file, key)
		}
		out = append(out, scheme+values[key])
	}
	return out, nil
}
