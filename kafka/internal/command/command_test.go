package command

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/pem"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/deltaskip/deltaskip/kafka"
)

// A transcript collects output while the command runs.
type transcript struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (t *transcript) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.text.Write(p)
}

func (t *transcript) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.text.String()
}

func newCommand(env map[string]string) (Command, *transcript) {
	out := &transcript{}
	return Command{
		Open:   func(context.Context, string) (Store, error) { return nil, errors.New("no object stores here") },
		Getenv: func(name string) string { return env[name] }, Stdout: out, Stderr: out,
	}, out
}

func file(t *testing.T, text string) string {
	name := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

func TestFlagsOverrideEnvironmentOverridesFile(t *testing.T) {
	env := map[string]string{
		"DELTASKIP_KAFKA_TOPIC": "environment", "DELTASKIP_KAFKA_APP_ID": "environment",
		"DELTASKIP_KAFKA_CONFIG": file(t, "# comment\n\ntopic = file\napp-id=file\r\n key = a,b\nproperty = x=1\n"+
			"property = y=2\nkafka-columns = true\nsasl-password = a#b=c\n"),
	}
	s := &settings{}
	if err := s.parse(s.flags(), []string{"--topic=flag"}, func(name string) string { return env[name] }); err != nil {
		t.Fatal(err)
	}
	got := []any{s.topics, s.AppID, s.Keys, s.Properties, s.KafkaColumns, s.saslPassword}
	want := []any{"flag", "environment", []string{"a", "b"}, map[string]string{"x": "1", "y": "2"}, true, "a#b=c"}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

// Invariant 1.
func TestWrongSettings(t *testing.T) {
	table := filepath.Join(t.TempDir(), "table")
	for want, args := range map[string][]string{
		"are required":            {"--topic="},
		"without a flag":          {"--sasl-password=my", "secret"},
		"a password":              {"--table=s3a://key:secret/1@lake/t"},
		"a signature":             {"--dead-letters=azblob://lake/t?sv=1&sig=secret"},
		"two hyphens":             {"-sasl-password=secret"},
		"json, avro or":           {"--format=xml"},
		"set --registry":          {"--format=avro"},
		"--registry is not":       {"--registry=user:secret@127.0.0.1"},
		"--schema":                {"--schema=id number("},
		"--sasl must":             {"--sasl-user=u", "--sasl-password=secret"},
		"a table of its own":      {"--dead-letters", table + "/"},
		"--tls-key":               {"--tls-cert=secret", "--tls-key=secret"},
		"line 2":                  {"--config", file(t, "log = text\nsecret\n")},
		"line 1: interval":        {"--config", file(t, "interval = secret")},
		"epoch unit":              {"--epoch-unit=1h"},
		"--zone":                  {"--zone=Europe/Nowhere"},
		"a table each":            {"--topic=a,b"},
		"neither a name nor":      {"--topic=a("},
		"either --oauth-url":      {"--sasl=oauthbearer"},
		"need --sasl oauthbearer": {"--oauth-token-file=secret"},
		"can't have a user": {
			"--sasl=oauthbearer", "--sasl-user=u", "--sasl-password=p", "--oauth-url=http://u:secret@127.0.0.1",
		},
		"--oauth-url: a URL can't": {
			"--sasl=oauthbearer", "--sasl-user=u", "--sasl-password=p",
			"--oauth-url=http://127.0.0.1:1/token?client_secret=secret",
		},
		"--registry: a URL can't":  {"--registry=http://user:secret@127.0.0.1:1?token=secret"},
		"--catalog: a URL can't":   {"--table=uc://a.b.c", "--catalog=127.0.0.1:1/?token=secret"},
		"--table: a URL can't":     {"--table=s3://lake/t?endpoint=http://u:secret@127.0.0.1:1"},
		"set --catalog":            {"--table=uc://a.b.c"},
		"refuse, add or ignore":    {"--new-fields=drop"},
		"--registry-header is not": {"--registry-header=Authorization: Bearer secret"},
		"takes NAME=VALUE":         {"--registry=http://127.0.0.1:1", "--registry-header=Key: Basic secret=="},
	} {
		c, out := newCommand(nil)
		code := c.Run(t.Context(), append([]string{"--brokers=127.0.0.1:1", "--topic=t", "--table", table}, args...))
		if code != 2 || !strings.Contains(out.String(), want) || strings.Contains(out.String(), "secret") {
			t.Errorf("%q: exit %d, %s", args, code, out)
		}
	}
	if _, err := os.Stat(table); err == nil {
		t.Error("the table's folder was created")
	}
}

func TestEachTableHasItsOwnGroup(t *testing.T) {
	group := func(table string) string {
		s := &settings{}
		err := s.parse(s.flags(), []string{"--brokers=127.0.0.1:1", "--topic=t", "--table", table}, os.Getenv)
		if err := errors.Join(err, s.complete(Command{Stderr: io.Discard})); err != nil {
			t.Fatal(err)
		}
		return s.Group
	}
	if group("s3://a/t") == group("s3://b/t") || group("s3://a/t") != group("s3://a/t/?region=x") {
		t.Error(group("s3://a/t"), group("s3://b/t"), group("s3://a/t/?region=x"))
	}
}

// Invariant 1.
func TestTLSAndSASL(t *testing.T) {
	for _, mechanism := range []string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"} {
		t.Run(mechanism, func(t *testing.T) {
			t.Parallel()
			var asked sync.Once
			registry := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				_, password, _ := r.BasicAuth()
				asked.Do(func() { password = "" }) // one failure, for the log
				if w.Header().Set("Connection", "close"); password != "secret" {
					http.Error(w, `{"error_code":401,"message":"Unauthorized"}`, http.StatusUnauthorized)
					return
				}
				io.WriteString(w, `{"schema":"{\"type\":\"record\",\"name\":\"R\",`+
					`\"fields\":[{\"name\":\"id\",\"type\":\"int\"}]}"}`)
			}))
			defer registry.Close()
			broker := kfake.MustCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "t"), kfake.EnableSASL(),
				kfake.Superuser(mechanism, "user", "secret"),
				kfake.TLS(&tls.Config{Certificates: registry.TLS.Certificates}))
			defer broker.Close()
			ca := file(t, string(pem.EncodeToMemory(
				&pem.Block{Type: "CERTIFICATE", Bytes: registry.Certificate().Raw})))
			args := []string{
				"--brokers", broker.ListenAddrs()[0], "--topic=t", "--table", t.TempDir(), "--format=avro",
				"--tls-ca", ca,
				"--sasl", mechanism, "--sasl-user=user", "--listen=127.0.0.1:0", "--interval=10ms", "--log=json",
				"--registry", strings.Replace(registry.URL, "//", "//user:secret@", 1),
			}
			env := map[string]string{"DELTASKIP_KAFKA_SASL_PASSWORD": "secret"}
			c, out := newCommand(env)
			s := &settings{}
			check(t, s.parse(s.flags(), args, c.Getenv))
			check(t, s.complete(Command{Stderr: io.Discard}))
			producer, _ := kgo.NewClient(s.Client...)
			defer producer.Close()
			m := &kgo.Record{Topic: "t", Value: []byte{0, 0, 0, 0, 1, 2}}
			if err := producer.ProduceSync(t.Context(), m).FirstErr(); err != nil {
				t.Fatal(err)
			}

			ctx, stop := context.WithCancel(t.Context())
			code := make(chan int)
			go func() { code <- c.Run(ctx, args) }()
			for polls := 0; polls < 3000 && !strings.Contains(metrics(out), `{outcome="written"} 1`); polls++ {
				time.Sleep(20 * time.Millisecond)
			}
			stop()
			if <-code != 0 || !strings.Contains(out.String(), `"rows":1`) ||
				!strings.Contains(out.String(), "registry failed") || strings.Contains(out.String(), "secret") {
				t.Error(out)
			}
		})
	}
}

func metrics(log *transcript) string {
	address := regexp.MustCompile(`"address":"([^"]*)"`).FindStringSubmatch(log.String())
	if address == nil {
		return ""
	}
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	answer, err := client.Get("http://" + address[1] + "/metrics")
	if err != nil {
		return ""
	}
	defer answer.Body.Close()
	text, _ := io.ReadAll(answer.Body)
	return string(text)
}

func TestDemo(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	c, out := newCommand(nil)
	code := c.Run(t.Context(), []string{"--demo", "--demo-time=600ms"})
	counts := regexp.MustCompile(`source has (\d\d+) orders, and the table has (\d+)`).FindStringSubmatch(out.String())
	if code != 0 || counts == nil || counts[1] != counts[2] {
		t.Errorf("exit %d, %s", code, out)
	}
}

func TestManualHasEachFlag(t *testing.T) {
	manual, err := os.ReadFile("../../../docs/kafka.md")
	if err != nil {
		t.Fatal(err)
	}
	(&settings{}).flags().VisitAll(func(f *pflag.Flag) {
		if !regexp.MustCompile("`--" + f.Name + "[` ]").Match(manual) {
			t.Errorf("docs/kafka.md lacks --%s", f.Name)
		}
	})
}

func TestHelpAndManualHaveEachLoss(t *testing.T) {
	manual, err := os.ReadFile("../../../docs/kafka.md")
	if err != nil {
		t.Fatal(err)
	}
	help := (&settings{}).flags().FlagUsages()
	for _, name := range kafka.Losses() {
		if !strings.Contains(string(manual), "| `"+name+"` |") || !strings.Contains(help, name) {
			t.Errorf("docs/kafka.md or --help lacks the loss %s", name)
		}
	}
}
