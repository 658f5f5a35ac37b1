package s3store

import (
	"net/http"
	"sync"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"

	"github.com/deltaskip/deltaskip/internal/store/hedge"
)

// A reconnecting client stops using its idle connections before a retry, because they may all be dead. Amazon advises
// that in "Timeouts and Retries for Latency-Sensitive Applications".
type reconnecting struct {
	mu     sync.Mutex
	client aws.HTTPClient
	owned  bool // nothing else uses the client
}

// Do implements [aws.HTTPClient].
func (c *reconnecting) Do(r *http.Request) (*http.Response, error) { return c.clientFor(r).Do(r) }

func (c *reconnecting) clientFor(r *http.Request) aws.HTTPClient {
	c.mu.Lock()
	defer c.mu.Unlock()
	if hedge.IsRetry(r.Context()) {
		c.own()
		c.closeIdle()
	}
	return c.client
}

// own replaces Amazon's client, which can't close its connections, by one with the same settings and no connections.
// The caller holds c.mu, or hasn't shared c yet.
func (c *reconnecting) own() {
	amazons, ok := c.client.(*awshttp.BuildableClient)
	if !ok {
		return
	}
	c.owned = true
	plain, ok := amazons.Freeze().(*http.Client) // it keeps Amazon's rules for redirects
	if readTimeout, _ := amazons.GetReadTimeout(); !ok || readTimeout > 0 {
		c.client = amazons.WithTransportOptions() // only this client has that timeout; its idle connections expire
		return
	}
	plain.Transport = amazons.GetTransport()
	c.client = plain
}

func (c *reconnecting) closeIdle() {
	if client, ok := c.client.(interface{ CloseIdleConnections() }); ok {
		client.CloseIdleConnections()
	}
}

// Close closes the idle connections, unless they belong to the caller's client.
func (c *reconnecting) Close() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.owned {
		c.closeIdle()
	}
	return nil
}
