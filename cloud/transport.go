package cloud

import "net/http"

// idleConnections is how many connections to a server stay open between requests. Reading a checkpoint uses many at once, and
// each new one costs two or three round trips.
const idleConnections = 512

// manyConnections makes a transport use a connection for each request that is under way. With HTTP/2, all requests would
// share the speed of one connection, and unread responses would fill the heap.
func manyConnections(t *http.Transport) {
	t.MaxIdleConns, t.MaxIdleConnsPerHost = idleConnections, idleConnections
	t.Protocols = new(http.Protocols)
	t.Protocols.SetHTTP1(true)
	if t.TLSClientConfig != nil {
		t.TLSClientConfig.NextProtos = nil // a cloned transport already offers HTTP/2
	}
}
