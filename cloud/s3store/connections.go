package s3store

import (
	"net/http"
	"sync"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"

	"github.com/deltaskip/deltaskip/internal/base/hedge"
)

// A reconnecting client stops using its idle connections before a retry, because they may all be dead. Amazon advises
// that in "Timeouts and Retries for Latency-Sensitive Applications".
type reconnecting struct {
	mu     sync.Mutex
	client aws.HTTPClient
}

// Do implements [aws.HTTPClient].
func (c *reconnecting) Do(r *http.Request) (*http.Response, error) { return c.clientFor(r).Do(r) }

func (c *reconnecting) clientFor(r *http.Request) aws.HTTPClient {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !hedge.IsRetry(r.Context()) {
		return c.client
	}
	switch client := c.client.(type) {
	case *awshttp.BuildableClient: // it can't close its connections, but a copy has none, and the old ones expire
		c.client = client.WithTransportOptions()
	case interface{ CloseIdleConnections() }:
		client.CloseIdleConnections()
	}
	return c.client
}
