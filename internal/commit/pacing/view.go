package pacing

import "time"

// A View is what a writer knows of its table and its work when it asks for a step. It takes no request.
type View struct {
	Stage    Stage
	Lead     time.Duration // how long the writer has to work before it can write
	Blind    bool          // the transaction only appends
	InDoubt  bool          // a write of it got no answer
	MayOffer bool          // the transaction can be offered now

	Claims   Claims
	HasClaim bool // this process has asked others not to write
	Interval Interval

	Collector bool // the log says that some process collects offers
	Collects  bool // this process has a collector
	Leads     bool // other processes rely on that collector
}

// A Stage says how far some work has come.
type Stage uint8

// A transaction passes through the first five of these. A collector always has the last.
const (
	Gathering Stage = iota // calls wait to become a group
	Unchecked              // the log may have versions that the transaction wasn't checked against
	Checked
	Repeating // a request has to be made again before anything else, such as a write whose outcome is unknown
	Offered
	Collecting
)

// An Interval is the least time between two versions of a table.
type Interval struct {
	Length  time.Duration
	Version int64     // the last one that counts
	Began   time.Time // by the clock of that version's writer; zero if there is no such version
}

// Claims are what a writer knows of the claims that come before its own.
type Claims struct {
	Suspected bool      // there may be one that it hasn't seen
	Ahead     int       // how many it has seen
	Paused    bool      // one of them is a pause
	Since     time.Time // when it saw the first of them
	PolledAt  time.Time // when it last listed the claims
}
