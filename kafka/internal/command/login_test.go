package command

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"encoding/pem"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/aws"
)

// checkLogins lets the broker offer a mechanism that it doesn't have itself. It returns the count of good logins.
func checkLogins(t *testing.T, broker *kfake.Cluster, mechanism, answer string, good func([]byte) bool) *atomic.Int64 {
	var logins atomic.Int64
	broker.ControlKey(int16(kmsg.SASLHandshake), func(request kmsg.Request) (kmsg.Response, error, bool) {
		broker.KeepControl()
		if got := request.(*kmsg.SASLHandshakeRequest).Mechanism; got != mechanism {
			t.Errorf("the mechanism is %s", got)
		}
		return request.ResponseKind(), nil, true
	})
	broker.ControlKey(int16(kmsg.SASLAuthenticate), func(request kmsg.Request) (kmsg.Response, error, bool) {
		broker.KeepControl()
		response := request.ResponseKind().(*kmsg.SASLAuthenticateResponse)
		if sent := request.(*kmsg.SASLAuthenticateRequest).SASLAuthBytes; good(sent) {
			logins.Add(1)
			response.SASLAuthBytes = []byte(answer)
		} else {
			t.Errorf("the login is %q", sent)
			response.ErrorCode = kerr.SaslAuthenticationFailed.Code
		}
		return response, nil, true
	})
	return &logins
}

// newIssuer starts a server that gives tokens to one client, and schemas to those who have a token.
func newIssuer(t *testing.T) (_ *httptest.Server, tokens *atomic.Int64) {
	tokens = &atomic.Int64{}
	mux := http.NewServeMux()
	mux.HandleFunc("POST /token", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		id, password, _ := r.BasicAuth()
		asksWell := r.FormValue("grant_type") == "client_credentials" && r.FormValue("scope") == "kafka"
		if id != "client" || password != "secret" || !asksWell {
			w.WriteHeader(http.StatusUnauthorized)
			io.WriteString(w, `{"error":"invalid_client","error_description":"wrong-secret is wrong"}`)
			return
		}
		tokens.Add(1)
		io.WriteString(w, `{"access_token":"secret-token","token_type":"bearer","expires_in":3600}`)
	})
	mux.HandleFunc("GET /schemas/", func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer secret-token" || r.Header.Get("target-sr-cluster") != "lsrc-1" {
			t.Errorf("the registry got %v", r.Header)
		}
		io.WriteString(w, `{"schema":"{\"type\":\"record\",\"name\":\"R\",`+
			`\"fields\":[{\"name\":\"id\",\"type\":\"int\"}]}"}`)
	})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	return server, tokens
}

// Invariant 1.
func TestOAuthForBrokersAndRegistry(t *testing.T) {
	issuer, tokens := newIssuer(t)
	broker := newBroker(t, []string{"t"})
	produce(t, broker, &kgo.Record{Topic: "t", Value: []byte{0, 0, 0, 0, 1, 2}})
	logins := checkLogins(t, broker, "OAUTHBEARER", "", func(sent []byte) bool {
		return string(sent) == "n,,\x01auth=Bearer secret-token\x01logicalCluster=lkc-1\x01\x01"
	})
	args := []string{
		"--topic=t", "--table", t.TempDir(), "--format=avro",
		"--sasl=OAUTHBEARER", "--sasl-user=client", "--sasl-password=secret", "--oauth-url", issuer.URL + "/token",
		"--oauth-scope=kafka", "--oauth-extension=logicalCluster=lkc-1",
		"--registry", issuer.URL, "--registry-oauth", "--registry-header=target-sr-cluster=lsrc-1",
	}
	c, _ := newCommand(nil)
	runUntil(t, c, broker, args, oneWritten)
	if logins.Load() < 2 || tokens.Load() != 1 {
		t.Errorf("%d logins took %d tokens", logins.Load(), tokens.Load())
	}

	c, out := newCommand(nil)
	code := c.Run(t.Context(), append(args, "--brokers", broker.ListenAddrs()[0], "--sasl-password=wrong-secret"))
	log := out.String()
	if code != exitFailed || !strings.Contains(log, "invalid_client") || strings.Contains(log, "secret") {
		t.Errorf("exit %d, %s", code, out)
	}
}

// Invariant 1.
func TestTokenFileIsReadEachTime(t *testing.T) {
	name := file(t, "")
	tokens, err := (&loginSettings{sasl: saslOAuth, oauthTokenFile: name}).oauthTokens(nil)
	check(t, err)
	for _, want := range []string{"first", "second"} {
		check(t, os.WriteFile(name, []byte(want+"\n"), 0o600))
		if got, err := tokens(t.Context()); got != want {
			t.Errorf("got %q and %v, want %s", got, err, want)
		}
	}
	if _, err := tokenInFile("--flag", "secret")(t.Context()); err == nil || strings.Contains(err.Error(), "secret") {
		t.Errorf("a token in place of its file gives %v", err)
	}
}

// Invariant 1.
func TestIAM(t *testing.T) {
	t.Setenv("AWS_REGION", "eu-west-1") // the names of real brokers have it
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	certified := httptest.NewTLSServer(nil)
	certified.Close()
	ca := file(t, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certified.Certificate().Raw})))
	trusting := certified.Client().Transport.(*http.Transport).TLSClientConfig

	for _, tt := range []struct {
		name, key, token string
		args             []string
	}{
		{name: "keys of the settings", key: "GIVEN", args: []string{"--sasl-user=GIVEN", "--sasl-password=secret"}},
		{name: "keys of a role", key: "ROLE", token: "secret-token"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			broker := newBroker(t, []string{"t"}, kfake.TLS(&tls.Config{Certificates: certified.TLS.Certificates}))
			produce(t, broker, &kgo.Record{Topic: "t", Value: []byte(`{"id":1}`)}, kgo.DialTLSConfig(trusting))
			logins := checkLogins(t, broker, "AWS_MSK_IAM", `{"version":"2020_10_22"}`, func(sent []byte) bool {
				var login map[string]string
				err := json.Unmarshal(sent, &login)
				day, _, _ := strings.Cut(login["x-amz-date"], "T")
				scope := tt.key + "/" + day + "/eu-west-1/kafka-cluster/aws4_request"
				return err == nil && login["x-amz-credential"] == scope && login["x-amz-security-token"] == tt.token
			})
			c, _ := newCommand(nil)
			c.AWSKeys = func(context.Context) (aws.Auth, error) {
				return aws.Auth{AccessKey: "ROLE", SecretKey: "secret", SessionToken: "secret-token"}, nil
			}
			args := append(tt.args, "--topic=t", "--table", t.TempDir(), "--sasl=AWS_MSK_IAM", "--tls-ca", ca)
			runUntil(t, c, broker, args, oneWritten)
			if logins.Load() == 0 {
				t.Error("the sink didn't log in")
			}
		})
	}
}

func TestRackAndInstanceReachTheBrokers(t *testing.T) {
	broker := newBroker(t, []string{"t"})
	produce(t, broker, &kgo.Record{Topic: "t", Value: []byte(`{"id":1}`)})
	var rack, instance atomic.Value
	broker.Control(func(request kmsg.Request) (kmsg.Response, error, bool) {
		broker.KeepControl()
		if fetch, ok := request.(*kmsg.FetchRequest); ok {
			rack.Store(fetch.Rack)
		}
		if join, ok := request.(*kmsg.JoinGroupRequest); ok && join.InstanceID != nil {
			instance.Store(*join.InstanceID)
		}
		return nil, nil, false
	})
	c, _ := newCommand(nil)
	runUntil(t, c, broker, []string{"--topic=t", "--table", t.TempDir(), "--rack=a", "--instance-id=one"}, oneWritten)
	if rack.Load() != "a" || instance.Load() != "one" {
		t.Errorf("the rack is %v, and the instance %v", rack.Load(), instance.Load())
	}
}

// A terseIssuer leaves out expires_in.
type terseIssuer struct{ tokens int }

func (i *terseIssuer) RoundTrip(*http.Request) (*http.Response, error) {
	i.tokens++
	w := httptest.NewRecorder()
	w.Header().Set("Content-Type", "application/json")
	io.WriteString(w, `{"access_token":"token","token_type":"bearer"}`)
	return w.Result(), nil
}

func TestTokenWithoutAnEndIsRenewed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		issuer := &terseIssuer{}
		tokens := (&loginSettings{oauthURL: "http://127.0.0.1"}).clientCredentials(&http.Client{Transport: issuer})
		for range 4 {
			_, err := tokens(t.Context())
			check(t, err)
			time.Sleep(assumedTokenLife / 2)
		}
		if issuer.tokens != 2 {
			t.Errorf("four logins took %d tokens", issuer.tokens)
		}
	})
}
