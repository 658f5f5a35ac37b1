package objects

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"sync/atomic"

	"github.com/deltaskip/deltaskip/catalog"
	"github.com/deltaskip/deltaskip/internal/store/urlsecret"
	"github.com/deltaskip/deltaskip/logstore"
)

// Storage returns a function for [catalog.Options].Storage. It calls open with the parsed location of a table, unless
// that or the parameters for it have a secret.
func Storage(
	parameters string, open func(context.Context, *url.URL, *Keys) (*Store, error),
) func(context.Context, string, *catalog.Credentials) (catalog.Folder, error) {
	return func(ctx context.Context, location string, credentials *catalog.Credentials) (catalog.Folder, error) {
		if err := urlsecret.Check(location + "?" + parameters); err != nil {
			return nil, fmt.Errorf("cloud: %w: %w", ErrURL, err)
		}
		u, err := url.Parse(location)
		if err != nil {
			return nil, fmt.Errorf("cloud: %w: %w", ErrURL, err)
		}
		if u.Host == "" || strings.Trim(u.Path, "/") == "" {
			return nil, fmt.Errorf("cloud: %w: %q", ErrURL, location)
		}
		store, err := open(ctx, u, &Keys{source: credentials})
		if err != nil {
			return nil, fmt.Errorf("cloud: %s: %w", location, err)
		}
		return store, nil
	}
}

// Keys passes a catalog's credentials to the vendors' libraries, which must ask for them with each request.
type Keys struct{ source *catalog.Credentials }

// usedKey is the key of a context's value of type *used.
type usedKey struct{}

// used remembers which credential a request had.
type used struct {
	atomic.Pointer[catalog.Credential]
}

// Get returns the credential for a request. It must have the value with the name needed.
func (k *Keys) Get(ctx context.Context, needed string) (catalog.Credential, error) {
	c, err := k.source.Get(ctx)
	if err == nil && c.Config[needed] == "" {
		err = fmt.Errorf("the catalog's credential lacks %s", needed)
	}
	if err != nil {
		return c, NoCredential(err)
	}
	if u, ok := ctx.Value(usedKey{}).(*used); ok {
		u.Store(&c)
	}
	return c, nil
}

// Refused makes the next call of Get ask the catalog, unless c has been replaced already.
func (k *Keys) Refused(c catalog.Credential) { k.source.Refused(c) }

// authorize sends a request. If the server refuses the catalog's credential, it sends the request once more, with a new
// one. A refused request had no effect, so repeating it is safe for commits, too. k may be nil.
func (k *Keys) authorize(ctx context.Context, request func(context.Context) error) error {
	if k == nil {
		err := request(ctx)
		if refused(err) && errors.Is(err, ErrExpired) { // the vendor's library now renews its own credentials
			return request(ctx)
		}
		return err
	}
	var own used
	err := request(context.WithValue(ctx, usedKey{}, &own))
	if !refused(err) {
		return err
	}
	if c := own.Load(); c != nil {
		k.Refused(*c)
	}
	if err = request(ctx); refused(err) && !errors.Is(err, logstore.ErrDenied) {
		err = fmt.Errorf("%w: %w", logstore.ErrDenied, err)
	}
	return err
}

func refused(err error) bool {
	denied := errors.Is(err, logstore.ErrDenied) || errors.Is(err, ErrExpired)
	return denied && !errors.Is(err, logstore.ErrOutcomeUnknown)
}
