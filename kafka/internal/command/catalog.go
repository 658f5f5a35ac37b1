package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/pflag"

	"github.com/deltaskip/deltaskip/catalog"
	"github.com/deltaskip/deltaskip/internal/store/urlsecret"
)

// catalogSettings say how to reach the catalog of tables that are named uc://CATALOG.SCHEMA.TABLE. The flags and the
// variables are those of the command deltaskip.
type catalogSettings struct {
	url       string
	tokenFile string
	userAgent string

	client *catalog.Client // nil unless a table is in a catalog
}

func (c *catalogSettings) addFlags(f *pflag.FlagSet) {
	f.StringVar(&c.url, "catalog", "",
		"the `URL` of Unity Catalog, for tables named uc://… (default: $UNITY_CATALOG_URL or $DATABRICKS_HOST)")
	f.StringVar(&c.tokenFile, "catalog-token-file", "",
		"a `file` with its token (default: the token is $UNITY_CATALOG_TOKEN or $DATABRICKS_TOKEN)")
	f.StringVar(&c.userAgent, "catalog-user-agent", "", "`NAME/VERSION`, for a catalog that only serves known clients")
}

// setClient sets up the client. It sends no request.
func (c *catalogSettings) setClient(getenv func(string) string) error {
	url := cmp.Or(c.url, getenv("UNITY_CATALOG_URL"), getenv("DATABRICKS_HOST"))
	if url == "" {
		return errors.New("a table in a catalog needs the catalog's URL: set --catalog")
	}
	if !strings.Contains(url, "://") { // as Databricks' programs allow
		url = "https://" + url
	}
	if err := urlsecret.Check(url); err != nil {
		return fmt.Errorf("--catalog: %w, or set --catalog-token-file", err)
	}
	token := fixedToken(cmp.Or(getenv("UNITY_CATALOG_TOKEN"), getenv("DATABRICKS_TOKEN")))
	if c.tokenFile != "" {
		token = tokenInFile("--catalog-token-file", c.tokenFile)
	}
	client, err := catalog.NewClient(url, catalog.ClientOptions{Token: token, UserAgent: c.userAgent})
	c.client = client
	return err
}

func (s *stores) openInCatalog(ctx context.Context, table string) (Store, error) {
	warn := func(err error) { s.settings.Logger.Warn("work for the catalog failed", "table", table, "err", err) }
	store, err := s.command.OpenInCatalog(ctx, s.settings.catalog.client, table, catalog.Options{OnError: warn})
	if errors.Is(err, catalog.ErrNotFound) {
		return nil, fmt.Errorf("%w. The sink creates no tables in a catalog: create it first", err)
	}
	return store, err
}
