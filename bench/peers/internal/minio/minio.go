// Package minio runs an object store on this machine, and makes it seem far away.
package minio

import (
	"errors"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/deltaskip/deltaskip/bench/peers/internal/harness"
)

// Bucket is the only bucket of a [Server].
const Bucket = "peers"

const (
	user   = "deltaskip"
	secret = "deltaskip-peers"
)

// environment is what clients of the store need. It also keeps them from looking for credentials elsewhere.
var environment = map[string]string{
	"AWS_ACCESS_KEY_ID":           user,
	"AWS_SECRET_ACCESS_KEY":       secret,
	"AWS_REGION":                  "us-east-1",
	"AWS_EC2_METADATA_DISABLED":   "true",
	"AWS_CONFIG_FILE":             os.DevNull,
	"AWS_SHARED_CREDENTIALS_FILE": os.DevNull,
}

// A Server is a MinIO server on the loopback interface.
type Server struct {
	Address   string
	Meter     harness.Meter // counts what passes the addresses of Away, with the headers of HTTP
	cmd       *exec.Cmd
	listeners []net.Listener
}

// Start starts the server that setup.sh has installed, and puts its credentials into this process's environment. The
// bucket is a folder in dir. The caller closes the server.
func Start(dir string) (*Server, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	s := &Server{Address: l.Addr().String()}
	err = errors.Join(l.Close(), os.MkdirAll(filepath.Join(dir, Bucket), 0o777))
	for name, value := range environment {
		err = errors.Join(err, os.Setenv(name, value))
	}
	if err != nil {
		return nil, err
	}
	s.cmd = exec.Command("./.minio/bin/minio",
		"server", "--quiet", "--address", s.Address, "--console-address", "127.0.0.1:0", dir)
	s.cmd.Env = append(os.Environ(), "MINIO_ROOT_USER="+user, "MINIO_ROOT_PASSWORD="+secret, "MINIO_UPDATE=off",
		"MINIO_CALLHOME_ENABLE=off")
	if err := s.cmd.Start(); err != nil {
		return nil, err
	}
	for range 300 {
		// The route health/ready answers 200 while the server still refuses requests with 503.
		if r, err := http.Get("http://" + s.Address + "/minio/health/cluster"); err == nil {
			r.Body.Close()
			if r.StatusCode == http.StatusOK {
				return s, nil
			}
		}
		time.Sleep(100 * time.Millisecond)
	}
	s.Close()
	return nil, errors.New("MinIO does not answer")
}

// ProcessorSeconds returns how much processor time the server has used, and this process, which runs the delay. It is
// 0 for a nil server.
func (s *Server) ProcessorSeconds() float64 {
	if s == nil {
		return 0
	}
	return harness.ProcessorSeconds(s.cmd.Process.Pid) + harness.ProcessorSeconds(os.Getpid())
}

// Close stops the server at all of its addresses.
func (s *Server) Close() {
	for _, l := range s.listeners {
		l.Close()
	}
	_ = s.cmd.Process.Kill()
	_ = s.cmd.Wait()
}

// URL returns the URL of a table in the store at an address.
func URL(address, table string) string {
	q := url.Values{"endpoint": {"http://" + address}, "use_path_style": {"true"}, "region": {"us-east-1"}}
	return "s3://" + Bucket + "/" + table + "?" + q.Encode()
}
