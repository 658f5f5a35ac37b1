package cloud

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"
	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/fsouza/fake-gcs-server/fakestorage"
	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
	"go.uber.org/goleak"

	"github.com/deltaskip/deltaskip/cloud/internal/objects"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
)

// A server implements a vendor's protocol on the loopback interface.
type server struct {
	name   string
	listen func(t *testing.T) *url.URL // starts the server on the first call
	// table returns the URL of a folder in an existing bucket, through the server at base.
	table  func(base *url.URL, folder string) string
	bucket func(ctx context.Context, base *url.URL) error // creates the bucket
	// slow means that 16 concurrent writes of one name take seconds, so that storetest needs minutes. Such a server is
	// only used with DELTASKIP_ALL_CASES=1.
	slow bool
	// permanent means that the server has no temporary credentials, as catalogs give them, or checks those of the
	// tests.
	permanent bool
}

const bucketName = "deltaskip-test"

var servers = []*server{
	{name: "S3 by gofakes3", listen: once(gofakes3Server), table: s3Table, bucket: s3Bucket},
	{name: "S3, strict", listen: once(strictS3Server), table: amazonTable, bucket: s3Bucket},
	{name: "S3 by moto", listen: once(motoServer), table: s3Table, bucket: s3Bucket},
	{name: "MinIO", listen: onceCommon(sharedMinIO), table: s3Table, bucket: s3Bucket, permanent: true},
	{name: "SeaweedFS", listen: onceCommon(seaweedFS), table: s3Table, bucket: s3Bucket, slow: true, permanent: true},
	{name: "HDFS by a fake", listen: once(hdfsServer), table: hdfsTable, bucket: noBucket, permanent: true},
	{name: "GCS by fake-gcs-server", listen: once(gcsServer), table: gcsTable, bucket: noBucket},
	{name: "Azure by Azurite", listen: once(azurite), table: azureTable, bucket: azureBucket},
}

// vendors has a server for each vendor, and for S3 also an independent one. They get the settings of the real services.
var vendors = []string{"S3, strict", minioAsAmazon.name, "HDFS by a fake", "GCS by fake-gcs-server", "Azure by Azurite"}

var minioAsAmazon = &server{
	name: "MinIO as Amazon", listen: onceCommon(minioWithTLS), table: amazonTable, bucket: s3Bucket,
}

// eachVendor is like eachServer, for tests that write large files. Only with all cases does it use all servers.
func eachVendor(t *testing.T, f func(t *testing.T, s *server)) {
	credentials(t)
	for _, s := range append(slices.Clip(servers), minioAsAmazon) {
		if slices.Contains(vendors, s.name) || allcases.Wanted() {
			t.Run(s.name, func(t *testing.T) { f(t, s) })
		}
	}
}

func serverNamed(t *testing.T, name string) *server {
	for _, s := range servers {
		if s.name == name {
			return s
		}
	}
	t.Fatal("no server ", name)
	return nil
}

var folders atomic.Int64

// eachServer runs f with every installed server. Without those that servers.sh installs, the test is skipped locally
// and fails in CI.
func eachServer(t *testing.T, f func(t *testing.T, s *server)) {
	credentials(t)
	for _, s := range servers {
		if !s.slow || allcases.Wanted() {
			t.Run(s.name, func(t *testing.T) { f(t, s) })
		}
	}
}

// credentials sets credentials that the servers accept.
func credentials(t testing.TB) {
	for name, value := range serverCredentials {
		t.Setenv(name, value)
	}
	file, err := certificateFile()
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("AWS_CA_BUNDLE", file)
}

var serverCredentials = map[string]string{
	"AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": "testtest", "AWS_REGION": "us-east-1",
	"AWS_EC2_METADATA_DISABLED": "true",
	"AZURE_STORAGE_ACCOUNT":     "devstoreaccount1",
	// Until a server has started; without it, Google's library would look for a metadata server.
	"STORAGE_EMULATOR_HOST": "127.0.0.1:1",
	// Azurite's well-known key.
	"AZURE_STORAGE_KEY": "Eby8vdM02xNOcqFlqUwJPLlmEtlCDXJ1OUzFT50uSRZ6IFsuFq2UVErCz4I6tq/K1SZFPTOtr/KBHBeksoGMGw==",
}

// open opens an empty folder through the server at base.
func (s *server) open(t *testing.T, base *url.URL) *Store {
	t.Helper()
	if base.Scheme == "" {
		t.Fatal("no server")
	}
	t.Setenv("STORAGE_EMULATOR_HOST", base.Host)
	store, err := Open(context.Background(), s.table(base, fmt.Sprintf("tables/%d/t", folders.Add(1))))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := store.Close(); err != nil {
			t.Error(err)
		}
	})
	return store
}

// start starts the server if necessary, and creates its bucket.
func (s *server) start(t *testing.T) *url.URL {
	t.Helper()
	base := s.listen(t)
	t.Setenv("STORAGE_EMULATOR_HOST", base.Host)
	if err := s.bucket(context.Background(), base); err != nil {
		t.Fatal(err)
	}
	return base
}

// once returns a function that starts a server on the first call. The server runs until the tests end.
func once(start func() (*url.URL, error)) func(t *testing.T) *url.URL {
	run := sync.OnceValues(start)
	return func(t *testing.T) *url.URL {
		t.Helper()
		base, err := run()
		if err != nil {
			if os.Getenv("CI") != "" && !testing.Short() {
				t.Fatal(err)
			}
			t.Skipf("SKIPPED, not checked against this store: %v; servers.sh brings the servers", err)
		}
		return base
	}
}

func gofakes3Server() (*url.URL, error) {
	s := httptest.NewServer(gofakes3.New(s3mem.New()).Server())
	return url.Parse(s.URL)
}

func gcsServer() (*url.URL, error) {
	free, err := freeHosts(1)
	if err != nil {
		return nil, err
	}
	host := free[0]
	s, err := fakestorage.NewServerWithOptions(fakestorage.Options{
		Scheme: "http", Host: host.IP.String(), Port: uint16(host.Port), PublicHost: host.String(), Writer: io.Discard,
	})
	if err != nil {
		return nil, err
	}
	s.CreateBucketWithOpts(fakestorage.CreateBucketOpts{Name: bucketName})
	return url.Parse(httptest.NewServer(newStrictGCS(s, host.String())).URL)
}

// freeHosts returns n unused loopback addresses.
func freeHosts(n int) (hosts []*net.TCPAddr, err error) {
	for range n {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		defer l.Close() // not before all addresses are known, so that they differ
		hosts = append(hosts, l.Addr().(*net.TCPAddr))
	}
	return hosts, nil
}

func motoServer() (*url.URL, error) {
	return command(filepath.Join(".servers", "venv", "bin", "python"), filepath.Join("testdata", "s3server.py"), "-H",
		"127.0.0.1", "-p", "PORT")
}

func azurite() (*url.URL, error) {
	return command(filepath.Join(".servers", "node_modules", ".bin", "azurite-blob"),
		"--inMemoryPersistence", "--silent",
		"--skipApiVersionCheck", "--disableTelemetry", "--blobHost", "127.0.0.1", "--blobPort", "PORT")
}

// running lists the servers that are separate processes. TestMain ends them.
var running []*exec.Cmd

// command starts a server program and waits until it responds.
func command(argv ...string) (*url.URL, error) { return commandWith(nil, "/", argv...) }

// commandWith is like command, with additions to the environment. It waits until the server responds to a request for
// the path health with a status below 500. PORT in the arguments becomes the server's port, and PORT2 to PORT9 other
// free ones.
func commandWith(env []string, health string, argv ...string) (*url.URL, error) {
	if testing.Short() {
		return nil, &os.PathError{Op: "short tests ignore", Path: argv[0], Err: os.ErrNotExist}
	}
	if _, err := os.Stat(argv[0]); err != nil {
		return nil, err
	}
	names := []string{"PORT9", "PORT8", "PORT7", "PORT6", "PORT5", "PORT4", "PORT3", "PORT2", "PORT"}
	free, err := freeHosts(len(names))
	if err != nil {
		return nil, err
	}
	for n, name := range names {
		for i, a := range argv {
			argv[i] = strings.ReplaceAll(a, name, strconv.Itoa(free[n].Port))
		}
	}
	host := free[len(free)-1].String()
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Env = append(os.Environ(), env...)
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	running = append(running, cmd)
	for range 600 {
		if r, err := http.Get("http://" + host + health); err == nil {
			r.Body.Close()
			if r.StatusCode < 500 {
				return &url.URL{Scheme: "http", Host: host}, nil
			}
		}
		time.Sleep(100 * time.Millisecond)
	}
	return nil, fmt.Errorf("%s does not answer", argv[0])
}

// TestMain ends the servers. It fails if the tests leave goroutines behind, except those of servers and idle
// connections.
func TestMain(m *testing.M) {
	code := m.Run()
	http.DefaultTransport.(*http.Transport).CloseIdleConnections()
	transport.CloseIdleConnections()
	if left := goleak.Find(
		goleak.IgnoreAnyFunction("net/http.(*Server).Serve"), goleak.IgnoreAnyFunction("net/http.(*conn).serve"),
		goleak.IgnoreAnyFunction("net/http.(*persistConn).readLoop"),
		goleak.IgnoreAnyFunction("net/http.(*persistConn).writeLoop"),
		// Started by an import.
		goleak.IgnoreAnyFunction("net/http.(*connReader).backgroundRead"),
		goleak.IgnoreAnyFunction("go.opencensus.io/stats/view.(*worker).start"),
	); left != nil && code == 0 {
		fmt.Fprintln(os.Stderr, left)
		code = 1
	}
	for _, cmd := range running {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	}
	for _, dir := range scratches {
		_ = os.RemoveAll(dir)
	}
	os.Exit(code)
}

func s3Table(base *url.URL, folder string) string {
	q := url.Values{"endpoint": {base.String()}}
	return "s3://" + bucketName + "/" + folder + "?" + q.Encode()
}

func gcsTable(_ *url.URL, folder string) string {
	return "gs://" + bucketName + "/" + folder + "?access_id=-&anonymous=true"
}

func azureTable(base *url.URL, folder string) string {
	q := url.Values{"protocol": {"http"}, "domain": {base.Host}, "localemu": {"true"}}
	return "azblob://" + bucketName + "/" + folder + "?" + q.Encode()
}

// amazonTable is like s3Table, with the checksums that Amazon gets. Over TLS, they follow the body as a trailer.
func amazonTable(base *url.URL, folder string) string {
	return s3Table(base, folder) +
		"&request_checksum_calculation=when_supported&response_checksum_validation=when_supported"
}

func noBucket(context.Context, *url.URL) error { return nil }

// s3Client returns a client for a server that isn't made by the code under test.
func s3Client(base *url.URL) *s3.Client {
	keys := aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) {
		id, secret := serverCredentials["AWS_ACCESS_KEY_ID"], serverCredentials["AWS_SECRET_ACCESS_KEY"]
		return aws.Credentials{AccessKeyID: id, SecretAccessKey: secret}, nil
	})
	return s3.New(s3.Options{
		BaseEndpoint: aws.String(base.String()), Region: "us-east-1", UsePathStyle: true, Credentials: keys,
		HTTPClient: &http.Client{Transport: transport},
	})
}

func s3Bucket(ctx context.Context, base *url.URL) error {
	client, name := s3Client(base), aws.String(bucketName)
	if _, err := client.HeadBucket(ctx, &s3.HeadBucketInput{Bucket: name}); err == nil {
		return nil
	}
	_, err := client.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: name})
	return err
}

// azureClient is like s3Client.
func azureClient(base *url.URL) *container.Client {
	account := serverCredentials["AZURE_STORAGE_ACCOUNT"]
	key := must(container.NewSharedKeyCredential(account, serverCredentials["AZURE_STORAGE_KEY"]))
	return must(container.NewClientWithSharedKeyCredential(base.JoinPath(account, bucketName).String(), key, nil))
}

func azureBucket(ctx context.Context, base *url.URL) error {
	c := azureClient(base)
	if _, err := c.GetProperties(ctx, nil); err == nil {
		return nil
	}
	_, err := c.Create(ctx, nil)
	return err
}

// prefixOf returns what the keys of a store's files begin with.
func prefixOf(s *Store) string { return s.Store.(*objects.Folder).Prefix() }

func parsed(address string) *url.URL { return must(url.Parse(address)) }

// must is for calls that only fail if the test is wrong.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
