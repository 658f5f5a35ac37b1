package command

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
	"github.com/twmb/tlscfg"

	"github.com/deltaskip/deltaskip/internal/store/urlsecret"
)

const httpTimeout = 15 * time.Second

// setClients sets up the clients of the brokers and the registry.
func (s *settings) setClients(awsKeys AWSKeys) error {
	secure, err := s.tlsConfig()
	if err != nil {
		return fmt.Errorf("--tls-ca, --tls-cert or --tls-key: %w", withoutPath(err))
	}
	transport := &http.Transport{TLSClientConfig: secure, Proxy: http.ProxyFromEnvironment}
	s.http = &http.Client{Transport: transport, Timeout: httpTimeout}
	tokens, err := s.oauthTokens(s.http)
	if err != nil {
		return err
	}
	mechanism, err := s.saslMechanism(tokens, awsKeys)
	if err != nil {
		return err
	}

	s.Client = []kgo.Opt{kgo.SeedBrokers(s.brokers...), kgo.Rack(s.rack)}
	if s.tls || s.tlsCA != "" || s.tlsCert != "" || s.mechanism() == saslMSK { // MSK has IAM only with TLS
		s.Client = append(s.Client, kgo.DialTLSConfig(secure))
	}
	if mechanism != nil {
		s.Client = append(s.Client, kgo.SASL(mechanism))
	}
	if s.registry != "" {
		s.Registry, err = s.registryClient(tokens)
	}
	return err
}

func (s *settings) tlsConfig() (*tls.Config, error) {
	return tlscfg.New(
		tlscfg.WithSystemCertPool(),
		tlscfg.MaybeWithDiskCA(s.tlsCA, tlscfg.ForClient),
		tlscfg.MaybeWithDiskKeyPair(s.tlsCert, s.tlsKey),
	)
}

func isHTTP(u *url.URL) bool { return u.Host != "" && (u.Scheme == "http" || u.Scheme == "https") }

// registryClient returns the client of the registry. brokerTokens is nil unless the brokers take OAuth.
func (s *settings) registryClient(brokerTokens tokenSource) (*sr.Client, error) {
	u, err := url.Parse(s.registry)
	if err != nil || !isHTTP(u) {
		return nil, errors.New("--registry is not a URL that begins with http:// or https://")
	}
	user := cmp.Or(s.registryUser, u.User.Username())
	urlPassword, _ := u.User.Password()
	u.User = nil // errors of the client have its URL, so the password must not stay there
	if err := urlsecret.Check(u.String()); err != nil {
		return nil, fmt.Errorf("--registry: %w", err)
	}

	for name := range s.registryHeaders {
		if strings.ContainsAny(name, ": ") { // the error of a request would quote it, with what is meant as the value
			return nil, errors.New("--registry-header takes NAME=VALUE, without a colon or a space in the name")
		}
	}
	tokens, err := s.registryTokens(brokerTokens)
	if err != nil {
		return nil, err
	}
	options := []sr.ClientOpt{
		sr.URLs(strings.TrimSuffix(u.String(), "/")),
		sr.HTTPClient(s.http),
		sr.PreReq(func(r *http.Request) error { return s.addRegistryHeaders(r, tokens) }),
	}
	if tokens == nil && user != "" {
		options = append(options, sr.BasicAuth(user, cmp.Or(s.registryPassword, urlPassword)))
	}
	return sr.NewClient(options...)
}

// registryTokens returns the bearer tokens for the registry, or nil if it gets none.
func (s *settings) registryTokens(brokerTokens tokenSource) (tokenSource, error) {
	switch {
	case s.registryOAuth && brokerTokens == nil:
		return nil, errors.New("--registry-oauth needs --sasl oauthbearer")
	case s.registryOAuth:
		return brokerTokens, nil
	case s.registryTokenFile != "":
		return tokenInFile("--registry-token-file", s.registryTokenFile), nil
	case s.registryToken != "":
		return fixedToken(s.registryToken), nil
	}
	return nil, nil
}

func (s *settings) addRegistryHeaders(r *http.Request, tokens tokenSource) error {
	for name, value := range s.registryHeaders {
		r.Header.Set(name, value)
	}
	if tokens == nil {
		return nil
	}
	token, err := tokens(r.Context())
	if err != nil {
		return err
	}
	r.Header.Set("Authorization", "Bearer "+token)
	return nil
}
