package cloud

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"sync"
	"testing"
)

// The servers below are those that people run themselves. servers.sh installs them by micromamba, from conda-forge.

// onceCommon is like once, but skips the test without the server even in CI, because not every machine has micromamba.
func onceCommon(start func() (*url.URL, error)) func(t *testing.T) *url.URL {
	run := sync.OnceValues(start)
	return func(t *testing.T) *url.URL {
		t.Helper()
		base, err := run()
		if os.IsNotExist(err) {
			t.Skipf("SKIPPED, not checked against this store: %v; servers.sh installs it if there is micromamba", err)
		}
		if err != nil {
			t.Fatal(err)
		}
		return base
	}
}

var conda = filepath.Join(".servers", "conda", "bin")

var sharedMinIO = sync.OnceValues(minio)

// minioWithTLS is the same MinIO behind a proxy that speaks TLS, as Amazon does.
func minioWithTLS() (*url.URL, error) {
	base, err := sharedMinIO()
	if err != nil {
		return nil, err
	}
	return url.Parse(httptest.NewTLSServer(&proxy{server: base, plan: func(*http.Request) fault { return none }}).URL)
}

// minioDrive returns the folder in which MinIO has its buckets.
var minioDrive = sync.OnceValues(scratch)

func minio() (*url.URL, error) {
	dir, err := minioDrive()
	if err != nil {
		return nil, err
	}
	return minioIn(dir)
}

// minioIn starts a MinIO that has its buckets in dir. settings are further environment variables.
func minioIn(dir string, settings ...string) (*url.URL, error) {
	env := []string{
		"MINIO_ROOT_USER=" + serverCredentials["AWS_ACCESS_KEY_ID"],
		"MINIO_ROOT_PASSWORD=" + serverCredentials["AWS_SECRET_ACCESS_KEY"],
		"MINIO_UPDATE=off", "MINIO_CALLHOME_ENABLE=off",
	}
	env = append(env, settings...)
	// The route health/ready answers 200 while the server still refuses requests with 503.
	return commandWith(env, "/minio/health/cluster", filepath.Join(conda, "minio"), "server", "--quiet", "--address",
		"127.0.0.1:PORT", "--console-address", "127.0.0.1:0", dir)
}

func seaweedFS() (*url.URL, error) {
	dir, err := scratch()
	if err != nil {
		return nil, err
	}
	config := filepath.Join(dir, "s3.json")
	keys := `{"identities":[{"name":"test","credentials":[{"accessKey":"` + serverCredentials["AWS_ACCESS_KEY_ID"] +
		`","secretKey":"` +
		serverCredentials["AWS_SECRET_ACCESS_KEY"] + `"}],"actions":["Admin","Read","Write","List"]}]}`
	if err := os.WriteFile(config, []byte(keys), 0o600); err != nil {
		return nil, err
	}
	return commandWith([]string{"HOME=" + dir}, "/healthz", filepath.Join(conda, "weed"), "-logtostderr", "server",
		"-dir="+dir, "-ip=127.0.0.1", "-ip.bind=127.0.0.1",
		"-master.port=PORT2", "-master.port.grpc=PORT3", "-master.telemetry=false", "-master.volumeSizeLimitMB=64",
		"-volume.port=PORT4", "-volume.port.grpc=PORT5",
		"-volume.max=50", "-filer", "-filer.port=PORT6", "-filer.port.grpc=PORT7",
		"-s3", "-s3.port=PORT", "-s3.port.grpc=PORT8", "-s3.port.iceberg=0", "-s3.config="+config)
}

// scratch returns a new folder for the data of a server. TestMain removes it.
func scratch() (string, error) {
	dir, err := os.MkdirTemp("", "deltaskip-server-")
	if err == nil {
		scratches = append(scratches, dir)
	}
	return dir, err
}

var scratches []string
