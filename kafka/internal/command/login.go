package command

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/aws"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"github.com/deltaskip/deltaskip/internal/store/urlsecret"
)

const (
	saslOAuth  = "oauthbearer"
	saslMSK    = "aws-msk-iam"
	saslChoice = "plain, scram-sha-256, scram-sha-512, oauthbearer or aws-msk-iam"
)

// loginSettings say how to log in at the brokers.
type loginSettings struct {
	sasl         string
	saslUser     string
	saslPassword string

	oauthURL        string
	oauthScopes     []string
	oauthTokenFile  string
	oauthExtensions map[string]string
}

func (s *loginSettings) addFlags(f *pflag.FlagSet) {
	f.StringVar(&s.sasl, "sasl", "", saslChoice)
	f.StringVar(&s.saslUser, "sasl-user", "", "the user at the brokers, the client id for OAuth, or an AWS access key")
	f.StringVar(&s.saslPassword, "sasl-password", "", "that user's password or secret")
	f.StringVar(&s.oauthURL, "oauth-url", "", "the `URL` that gives tokens for the client id and its secret")
	f.StringSliceVar(&s.oauthScopes, "oauth-scope", nil, "the `scopes` to ask for")
	f.StringVar(&s.oauthTokenFile, "oauth-token-file", "", "or a `file` with a token, which another program renews")
	f.StringToStringVar(&s.oauthExtensions, "oauth-extension", nil,
		"`NAME=VALUE` to send with the token, such as logicalCluster=lkc-1")
}

// mechanism returns how to log in, as the settings spell it in either of the usual ways.
func (s *loginSettings) mechanism() string {
	return strings.ReplaceAll(strings.ToLower(s.sasl), "_", "-")
}

// saslMechanism returns the mechanism, or nil if the settings ask for none. tokens is nil unless they ask for OAuth.
func (s *loginSettings) saslMechanism(tokens tokenSource, awsKeys AWSKeys) (sasl.Mechanism, error) {
	switch s.mechanism() {
	case "":
		if s.saslUser == "" && s.saslPassword == "" {
			return nil, nil
		}
	case saslOAuth:
		return oauth.Oauth(func(ctx context.Context) (oauth.Auth, error) {
			token, err := tokens(ctx)
			return oauth.Auth{Token: token, Extensions: s.oauthExtensions}, err
		}), nil
	case saslMSK:
		if s.saslUser == "" && s.saslPassword == "" {
			return aws.ManagedStreamingIAM(awsKeys), nil
		}
	}

	if s.saslUser == "" || s.saslPassword == "" {
		return nil, errors.New("SASL needs --sasl-user and --sasl-password")
	}
	switch s.mechanism() {
	case "plain":
		return plain.Auth{User: s.saslUser, Pass: s.saslPassword}.AsMechanism(), nil
	case "scram-sha-256":
		return scram.Auth{User: s.saslUser, Pass: s.saslPassword}.AsSha256Mechanism(), nil
	case "scram-sha-512":
		return scram.Auth{User: s.saslUser, Pass: s.saslPassword}.AsSha512Mechanism(), nil
	case saslMSK:
		return aws.Auth{AccessKey: s.saslUser, SecretKey: s.saslPassword}.AsManagedStreamingIAMMechanism(), nil
	}
	return nil, errors.New("--sasl must be " + saslChoice)
}

// A tokenSource returns a bearer token that is valid now. It is called for each login or request.
type tokenSource = func(context.Context) (string, error)

// oauthTokens returns the tokens for OAUTHBEARER, or nil for another mechanism.
func (s *loginSettings) oauthTokens(client *http.Client) (tokenSource, error) {
	hasURL := s.oauthURL != ""
	hasFile := s.oauthTokenFile != ""
	switch {
	case s.mechanism() != saslOAuth && (hasURL || hasFile || len(s.oauthScopes)+len(s.oauthExtensions) > 0):
		return nil, errors.New("the settings for OAuth need --sasl oauthbearer")
	case s.mechanism() != saslOAuth:
		return nil, nil
	case hasURL == hasFile:
		return nil, errors.New("--sasl oauthbearer needs either --oauth-url or --oauth-token-file")
	case hasFile:
		return tokenInFile("--oauth-token-file", s.oauthTokenFile), nil
	case s.saslUser == "" || s.saslPassword == "":
		return nil, errors.New("--oauth-url needs the client's id in --sasl-user, and its secret in --sasl-password")
	}
	if u, err := url.Parse(s.oauthURL); err != nil || !isHTTP(u) || u.User != nil {
		return nil, errors.New("--oauth-url must begin with http:// or https://, and can't have a user")
	}
	if err := urlsecret.Check(s.oauthURL); err != nil {
		return nil, fmt.Errorf("--oauth-url: %w", err)
	}
	return s.clientCredentials(client), nil
}

// clientCredentials returns tokens by OAuth's grant of that name. A token is kept until shortly before it expires.
func (s *loginSettings) clientCredentials(client *http.Client) tokenSource {
	grant := clientcredentials.Config{
		TokenURL:     s.oauthURL,
		ClientID:     s.saslUser,
		ClientSecret: s.saslPassword,
		Scopes:       s.oauthScopes,
	}
	source := oauth2.ReuseTokenSource(nil, expiringTokens{grant: grant, client: client})
	return func(context.Context) (string, error) {
		token, err := source.Token()
		if refused, ok := errors.AsType[*oauth2.RetrieveError](err); ok { // its text may repeat the request
			return "", fmt.Errorf("--oauth-url returned %s %.40q: check --sasl-user, --sasl-password and --oauth-scope",
				refused.Response.Status, refused.ErrorCode)
		}
		if err != nil {
			return "", fmt.Errorf("asking --oauth-url for a token: %w", err)
		}
		return token.AccessToken, nil
	}
}

// assumedTokenLife is for a token whose issuer doesn't say when it expires. It would otherwise be kept for ever.
const assumedTokenLife = time.Minute

// expiringTokens asks for a new token in each call, and makes sure that it has an end.
type expiringTokens struct {
	grant  clientcredentials.Config
	client *http.Client
}

func (t expiringTokens) Token() (*oauth2.Token, error) {
	token, err := t.grant.Token(context.WithValue(context.Background(), oauth2.HTTPClient, t.client))
	if err == nil && token.Expiry.IsZero() {
		token.Expiry = time.Now().Add(assumedTokenLife)
	}
	return token, err
}

// tokenInFile reads a file each time, so that another program can renew its token.
func tokenInFile(flag, file string) tokenSource {
	return func(context.Context) (string, error) {
		text, err := os.ReadFile(file)
		if err != nil {
			return "", fmt.Errorf("%s: %w", flag, withoutPath(err))
		}
		return strings.TrimSpace(string(text)), nil
	}
}

func fixedToken(token string) tokenSource {
	return func(context.Context) (string, error) { return token, nil }
}

// withoutPath removes the path from an error, because it may be the secret itself, by mistake.
func withoutPath(err error) error {
	if failed, ok := errors.AsType[*os.PathError](err); ok {
		return failed.Err
	}
	return err
}
