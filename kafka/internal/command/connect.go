package command

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
	"github.com/twmb/franz-go/pkg/sr"
)

// connect sets up the clients of the brokers and the registry.
func (s *settings) connect() error {
	secure, err := s.tlsConfig()
	if err != nil {
		return err
	}
	s.Client = []kgo.Opt{kgo.SeedBrokers(s.brokers...)}
	if s.tls || s.tlsCA != "" || s.tlsCert != "" {
		s.Client = append(s.Client, kgo.DialTLSConfig(secure))
	}
	user := scram.Auth{User: s.saslUser, Pass: s.saslPassword}
	switch mechanism := strings.ToLower(s.sasl); {
	case mechanism == "" && user.User+user.Pass == "":
	case user.User == "" || user.Pass == "":
		return errors.New("SASL needs --sasl-user and --sasl-password")
	case mechanism == "plain":
		s.Client = append(s.Client, kgo.SASL(plain.Auth{User: user.User, Pass: user.Pass}.AsMechanism()))
	case mechanism == "scram-sha-256":
		s.Client = append(s.Client, kgo.SASL(user.AsSha256Mechanism()))
	case mechanism == "scram-sha-512":
		s.Client = append(s.Client, kgo.SASL(user.AsSha512Mechanism()))
	default:
		return errors.New("--sasl must be plain, scram-sha-256 or scram-sha-512")
	}
	if s.registry == "" {
		return nil
	}
	u, err := url.Parse(s.registry)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return errors.New("--registry is not a URL that begins with http:// or https://")
	}
	// Errors of the client have its URL, so the password must not stay there.
	password, _ := u.User.Password()
	name := cmp.Or(s.registryUser, u.User.Username())
	u.User = nil
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.TLSClientConfig = secure.Clone()
	options := []sr.ClientOpt{
		sr.URLs(strings.TrimSuffix(u.String(), "/")),
		sr.HTTPClient(&http.Client{Transport: transport, Timeout: 15 * time.Second}),
	}
	if s.registryToken != "" {
		options = append(options, sr.BearerToken(s.registryToken))
	} else if name != "" {
		options = append(options, sr.BasicAuth(name, cmp.Or(s.registryPassword, password)))
	}
	s.Registry, err = sr.NewClient(options...)
	return err
}

func (s *settings) tlsConfig() (*tls.Config, error) {
	c := &tls.Config{}
	if s.tlsCA != "" {
		text, err := os.ReadFile(s.tlsCA)
		if err != nil {
			return nil, fmt.Errorf("--tls-ca: %w", errors.Unwrap(err))
		}
		if c.RootCAs, err = x509.SystemCertPool(); err != nil {
			c.RootCAs = x509.NewCertPool()
		}
		if !c.RootCAs.AppendCertsFromPEM(text) {
			return nil, errors.New("--tls-ca: the file has no certificate in PEM")
		}
	}
	if s.tlsCert != "" || s.tlsKey != "" {
		pair, err := tls.LoadX509KeyPair(s.tlsCert, s.tlsKey)
		if failed, ok := errors.AsType[*os.PathError](err); ok {
			err = failed.Err // the path may be the key itself, by mistake
		}
		if err != nil {
			return nil, fmt.Errorf("--tls-cert and --tls-key: %w", err)
		}
		c.Certificates = []tls.Certificate{pair}
	}
	return c, nil
}
