package offerfile

// A Record is what a shared version records about its members, and about the offers that it decided. An offer of a
// group is listed once for each accepted member, and also as refused if any member was left out.
type Record struct {
	Collector string       `json:"collector,omitempty"` // random, and the same for all versions of one committer
	Accepted  []Acceptance `json:"accepted,omitempty"`  // in the order in which they take effect
	Refused   []Refusal    `json:"refused,omitempty"`
}

// An Acceptance is a member of a shared version.
type Acceptance struct {
	Offer        string `json:"offer"` // empty if the member's own process wrote the version without an offer
	TxnID        string `json:"txnId"`
	Operation    string `json:"operation"`
	ReadVersion  int64  `json:"readVersion"`
	UserMetadata string `json:"userMetadata,omitempty"`
}

// A Refusal is an offer that no version will accept. Its writer may commit the transaction in another way.
type Refusal struct {
	Offer  string `json:"offer"`
	Reason string `json:"reason"` // for people
}
