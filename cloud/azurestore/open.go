// Package azurestore is for programs whose tables are all in Azure Blob Storage, Data Lake Storage Gen2 or OneLake.
// Unlike package cloud, it links no library of another vendor.
//
// Call [Open] with a URL, and credentials from the environment or your own. [New] takes your own client.
package azurestore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"

	"github.com/deltaskip/deltaskip/catalog"
	"github.com/deltaskip/deltaskip/cloud/internal/objects"
)

// A Store is the folder of a table in a container. It is safe for concurrent use.
type Store = objects.Store

// ErrURL matches the error for an invalid or unsupported URL.
var ErrURL = objects.ErrURL

// Options configure a store. The zero value works.
type Options struct {
	// Credential replaces the key, signature, connection string or identity of the environment.
	Credential azcore.TokenCredential
}

// Open opens the folder of a table: azblob://CONTAINER/PATH, abfss://CONTAINER@ACCOUNT.dfs.core.windows.net/PATH or
// wasbs://…. It sends no request. The caller closes the store. The URL may have these parameters, which override the
// environment variables:
//
//	storage_account=NAME   AZURE_STORAGE_ACCOUNT
//	domain=DOMAIN          AZURE_STORAGE_DOMAIN; the default is blob.core.windows.net
//	protocol=http          AZURE_STORAGE_PROTOCOL; the default is https
//	cdn=true               AZURE_STORAGE_IS_CDN: the address is the domain alone
//	localemu=true          AZURE_STORAGE_IS_LOCAL_EMULATOR: the account is in the path instead of the host name
//
// The credentials are the first of these that is set: AZURE_STORAGE_KEY, AZURE_STORAGE_SAS_TOKEN,
// AZURE_STORAGE_CONNECTION_STRING, and Azure's default identity. Open refuses those of another account than
// the URL names.
func Open(_ context.Context, table string, o Options) (*Store, error) {
	u, err := objects.Locate(table, "azblob")
	if err != nil {
		return nil, err
	}
	transport := objects.NewTransport()
	client, err := fromURL(u, o, clientOptions(transport))
	if err != nil {
		return nil, fmt.Errorf("cloud: %s: %w", u.Redacted(), err)
	}
	return objects.Open(&backend{container: client}, u.Path, nil, transport.Close)
}

// New returns the folder with a path in a container. All requests use the settings of the client, except that
// deltaskip decides which writes are repeated.
func New(client *container.Client, path string) (*Store, error) {
	if client == nil {
		return nil, errors.New("cloud: azurestore.New needs a client")
	}
	return objects.Open(&backend{container: client}, path, nil, nil)
}

// NewTransport returns the HTTP transport that [Open] uses, for a client that you pass to [New]. With it, the retry of
// a request that got no response takes a new connection. Other transports try their idle ones, which may all be dead.
// It adds no credentials.
func NewTransport() http.RoundTripper { return objects.NewTransport() }

// Storage returns a function for [catalog.Options].Storage that opens folders with the catalog's credentials.
// parameters may have endpoint=URL, which replaces the address of the account. Others are ignored.
func Storage(parameters string) func(context.Context, string, *catalog.Credentials) (catalog.Folder, error) {
	return objects.Storage(parameters, func(_ context.Context, u *url.URL, keys *objects.Keys) (*Store, error) {
		q, err := url.ParseQuery(parameters)
		if err != nil || !slices.Contains([]string{"abfss", "abfs", "wasbs", "wasb"}, u.Scheme) {
			return nil, errors.Join(fmt.Errorf("%w on Azure", ErrURL), err)
		}
		address := "https://" + strings.Replace(u.Host, ".dfs.", ".blob.", 1)
		address = cmp.Or(strings.TrimSuffix(q.Get("endpoint"), "/"), address)
		transport := objects.NewTransport()
		options := clientOptions(transport)
		options.PerRetryPolicies = []policy.Policy{catalogSignature{keys}}
		client, err := container.NewClientWithNoCredential(address+"/"+url.PathEscape(u.User.Username()), options)
		if err != nil {
			return nil, err
		}
		return objects.Open(&backend{container: client}, u.Path, keys, transport.Close)
	})
}

// A catalogSignature adds the catalog's shared access signature to each request.
type catalogSignature struct{ keys *objects.Keys }

// Do implements [policy.Policy].
func (s catalogSignature) Do(request *policy.Request) (*http.Response, error) {
	raw := request.Raw()
	c, err := s.keys.Get(raw.Context(), "azure.sas-token")
	if err != nil {
		return nil, err
	}
	query := raw.URL.RawQuery
	defer func() { raw.URL.RawQuery = query }() // a retry adds its own
	raw.URL.RawQuery = strings.Trim(query+"&"+strings.TrimPrefix(c.Config["azure.sas-token"], "?"), "&")
	return request.Next()
}

func clientOptions(transport objects.Transport) *container.ClientOptions {
	return &container.ClientOptions{Transport: &http.Client{Transport: transport}}
}
