package catalog

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"
)

func TestTimeoutAbandonsAllConnections(t *testing.T) {
	var pooled sync.WaitGroup
	var dead sync.Map
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.RawQuery {
		case "pool":
			dead.Store(r.RemoteAddr, true)
			pooled.Done()
			pooled.Wait()
		case "hang":
			<-r.Context().Done()
			panic(http.ErrAbortHandler) // a response could still reach the client while it closes the connection
		}
		_, isDead := dead.Load(r.RemoteAddr)
		fmt.Fprint(w, isDead)
	}))
	server.EnableHTTP2 = true
	server.StartTLS()
	defer server.Close()
	c, err := NewClient(server.URL, ClientOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer c.o.HTTP.CloseIdleConnections()
	trusted := server.Client().Transport.(*http.Transport).TLSClientConfig.RootCAs
	c.o.HTTP.Transport.(*http.Transport).TLSClientConfig.RootCAs = trusted

	const connections = 4
	pooled.Add(connections)
	var callers sync.WaitGroup
	for range connections {
		callers.Go(func() {
			if err := c.read(t.Context(), "?pool", nil); err != nil {
				t.Error(err)
			}
		})
	}
	callers.Wait()
	ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
	defer cancel()
	if err := c.send(ctx, http.MethodGet, "?hang", nil, nil); !errors.Is(err, context.DeadlineExceeded) {
		t.Fatal(err)
	}
	var usedDead bool
	if err := c.read(t.Context(), "", &usedDead); err != nil || usedDead {
		t.Errorf("an old connection was used: %t, %v", usedDead, err)
	}
}
