package minio

import (
	"errors"
	"io"
	"net"
	"sync"
	"time"
)

// A distance makes a TCP server on this machine seem far away. A new connection costs one round trip, and data arrives
// half a round trip after it was sent. A connection has a few megabytes under way at most, as with a real object store,
// so several connections are faster than one.
type distance struct {
	listener  net.Listener
	server    string // address
	roundTrip time.Duration
	up, down  line
}

// A line is one direction of the network, which all connections share.
type line struct {
	gigabits float64 // per second; 0 for no limit

	mu   sync.Mutex
	free time.Time
}

// pass waits until it is the turn of n bytes.
func (l *line) pass(n int) {
	if l.gigabits == 0 {
		return
	}
	l.mu.Lock()
	if now := time.Now(); l.free.Before(now) {
		l.free = now
	}
	turn := l.free
	l.free = turn.Add(time.Duration(float64(8*n) / l.gigabits))
	l.mu.Unlock()
	time.Sleep(time.Until(turn) - time.Millisecond) // sleeping is too imprecise for less
}

// underWay is how many reads of chunkBytes may be between a sender and its receiver.
const (
	underWay   = 64
	chunkBytes = 64 << 10
)

// buffers keeps the proxy from taking the processors away from the programs that are measured.
var buffers = sync.Pool{New: func() any { return new([chunkBytes]byte) }}

// Away returns another address of the server, which is a round trip away. gigabits is the speed of the line; 0 means
// no limit.
func (s *Server) Away(roundTrip time.Duration, gigabits float64) (string, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	s.listeners = append(s.listeners, l)
	d := &distance{l, s.Address, roundTrip, line{gigabits: gigabits}, line{gigabits: gigabits}}
	go d.serve()
	return l.Addr().String(), nil
}

func (d *distance) serve() {
	for {
		client, err := d.listener.Accept()
		if err != nil {
			return // the listener is closed
		}
		go d.connect(client.(*net.TCPConn))
	}
}

func (d *distance) connect(client *net.TCPConn) {
	time.Sleep(d.roundTrip)
	server, err := net.Dial("tcp", d.server)
	if err != nil {
		client.Close()
		return
	}
	go d.forward(server.(*net.TCPConn), client, &d.up)
	d.forward(client, server.(*net.TCPConn), &d.down)
}

// forward copies one direction of a connection with a delay.
func (d *distance) forward(to, from *net.TCPConn, over *line) {
	type chunk struct {
		data []byte
		due  time.Time
	}
	chunks := make(chan chunk, underWay)
	go func() {
		defer close(chunks)
		for {
			data := buffers.Get().(*[chunkBytes]byte)[:]
			n, err := from.Read(data)
			if n > 0 {
				chunks <- chunk{data[:n], time.Now().Add(d.roundTrip / 2)}
			}
			if err != nil {
				return
			}
		}
	}()
	var failed error
	for c := range chunks {
		time.Sleep(time.Until(c.due))
		if failed == nil {
			over.pass(len(c.data))
			_, failed = to.Write(c.data)
		}
		buffers.Put((*[chunkBytes]byte)(c.data[:chunkBytes]))
		if failed != nil {
			from.CloseRead() // ends the loop above
		}
	}
	if errors.Is(failed, io.EOF) || failed == nil {
		to.CloseWrite()
		return
	}
	to.Close()
	from.Close()
}
