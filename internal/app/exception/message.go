package exception

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/value/lazy"
)

// A Message is what the error of an aborted job says about the conflict. All but the kind and the engine may be
// missing.
type Message struct {
	Kind   conflict.Kind
	Engine Engine // of the job
	Table  string // as the message names it
	Cause  string // the subclass with which Databricks explains the conflict, such as ROW_LEVEL_CHANGES
	Vague  bool   // the message only says that a commit failed, so the kind is a guess

	// The rest is about the winner.
	Version     *int64
	ReadVersion *int64
	Timestamp   *int64 // of its commitInfo, in milliseconds
	Operation   string
	TxnID       string
	Partition   string // that it changed, such as [site=berlin]
	File        string // that it removed
	Domain      string // the metadata domain that it changed
}

// The errors of [Read] for a text without a conflict.
var (
	ErrOutOfAttempts = errors.New(
		"this is not a conflict: other writers were faster each time. Run the job again, and allow it more " +
			"attempts to commit")
	ErrOwnError = errors.New(
		`this is not a conflict, but another error of deltaskip: "Errors of deltaskip" in docs/troubleshooting.md ` +
			"says what helps")
	ErrNoMessage = errors.New("no conflict of Delta, delta-rs or Trino is in this text: " +
		`give the whole message, such as "ConcurrentAppendException: …"`)
)

const (
	// A long text is read in windows. They overlap by more than the length of a message with its commitInfo.
	windowBytes  = 1 << 20
	overlapBytes = 128 << 10
	// sentenceBytes is how far from a phrase the rest of its sentence is looked for.
	sentenceBytes = 1500
	// maxMessages is how many of the last messages are kept.
	maxMessages = 32
)

// Read returns the conflicts that a text reports, the last one first: a driver log may have those of several attempts
// and tables. The text may have any length, and is read in constant memory. Without an error there is at least one.
func Read(in io.Reader) ([]*Message, error) {
	var whole, named, vague []*Message
	failure := ErrNoMessage
	var window bytes.Buffer
	for {
		_, err := io.CopyN(&window, in, windowBytes)
		if err != nil && err != io.EOF {
			return nil, err
		}
		t := newText(window.String())
		whole = t.appendMessages(whole, t.lower, sentences, squeeze)
		if len(whole) == 0 {
			named = t.appendMessages(named, t.squeezed, names, strings.TrimSpace)
			vague = t.appendMessages(vague, t.squeezed, classes, strings.TrimSpace)
			if t.isOutOfAttempts() {
				failure = ErrOutOfAttempts
			} else if failure == ErrNoMessage && slices.ContainsFunc(ownErrors, t.all().has) {
				failure = ErrOwnError
			}
		}
		if err == io.EOF {
			break
		}
		window.Next(window.Len() - overlapBytes)
	}
	if len(whole) == 0 {
		whole = named
	}
	if len(whole) == 0 && failure == ErrNoMessage {
		whole = vague
	}
	if len(whole) == 0 {
		return nil, failure
	}
	slices.Reverse(whole)
	return whole, nil
}

func (t *text) all() span { return span{t, 0, len(t.lower)} }

func (t *text) isOutOfAttempts() bool {
	all := t.all()
	return slices.ContainsFunc(outOfAttempts, all.has) || all.afterLast("Failed to commit transaction:").number() != nil
}

// A mention is a place where a text has a phrase.
type mention struct {
	*phrase
	from, to int
}

// appendMessages appends a message for each phrase in within, which is a squeezed copy of the text. spell returns a
// phrase as that copy has it.
func (t *text) appendMessages(list []*Message, within string, phrases []phrase, spell func(string) string) []*Message {
	var mentions []mention
	for i := range phrases {
		needle := spell(phrases[i].text)
		for at := 0; ; {
			n := strings.Index(within[at:], needle)
			if n < 0 {
				break
			}
			at += n + len(needle)
			mentions = append(mentions, mention{&phrases[i], at - len(needle), at})
		}
	}
	slices.SortFunc(mentions, func(a, b mention) int { return cmp.Compare(a.from, b.from) })
	done := 0 // the end of the last message, with its commitInfo
	for i, at := range mentions {
		if at.from < done { // the winner's commitInfo may quote anything
			continue
		}
		next := len(within)
		if i+1 < len(mentions) {
			next = max(mentions[i+1].from, at.to)
		}
		m, end := at.read(span{t, max(done, at.from-sentenceBytes), at.from}, span{t, at.to, next})
		done = end
		if m.Kind != 0 {
			list = appendMessage(list, m)
		}
	}
	return list
}

// cutOffUUID matches the start of a transaction id, with which a logger has ended a message that was too long.
var cutOffUUID = lazy.Regexp(`^[0-9a-f]{8}-[0-9a-f-]{0,26}(?:\.\.\.|…|$)`)

// read reads the message around a mention. rest reaches up to the next mention. It returns where the message ends.
func (at mention) read(before, rest span) (m *Message, end int) {
	m = &Message{Kind: at.kind, Engine: at.engine}
	sentence := span{rest.text, rest.from, min(rest.to, rest.from+sentenceBytes)}
	if at.details != nil {
		at.details(m, before, sentence)
	}
	if m.Vague && rest.has("Caused by:") { // the causes that are conflicts have phrases of their own
		m.Kind = 0
	}
	if m.Engine != 0 {
		return m, at.to
	}
	end = at.to
	var winner Engine
	if info := sentence.after("Conflicting commit:"); strings.HasPrefix(info.folded(), "{") {
		winner, end = m.readCommitInfo(span{info.text, info.from, min(len(info.lower), info.from+overlapBytes)})
		rest.from, rest.to = end, max(rest.to, end)
		if cutOffUUID().MatchString(m.TxnID) {
			m.TxnID = ""
		}
	}
	class := span{before.text, before.from, sentence.to}.after("[DELTA_CONCURRENT_").before("]").after(".")
	if cause := class.joined(); cause != "" && !strings.HasSuffix(cause, "_HINT") {
		m.Cause, m.Engine = cause, Databricks
	}
	for _, s := range signatures {
		if m.Engine == 0 && (rest.has(s.text) || before.has(s.text)) {
			m.Engine = s.engine
		}
	}
	if m.Engine == 0 && winner == Databricks { // without other evidence, all writers of a table use one platform
		m.Engine = Databricks
	}
	m.Engine = cmp.Or(m.Engine, Spark)
	return m, end
}

// readCommitInfo reads the winner's commitInfo, with which s begins. It returns the winner's engine, and where the
// commitInfo ends. It is often no valid JSON: Delta prints parameters without quotes, and logs cut it off.
func (m *Message) readCommitInfo(s span) (winner Engine, end int) {
	depth, start := 0, s.from+1
	for end = s.from; end < s.to; end++ {
		c := s.lower[end]
		if rest := s.lower[end:]; strings.HasPrefix(rest, "refertohttp") ||
			strings.HasPrefix(rest, "conflictingcommit:{") {
			break
		}
		if depth == 1 && (c == ',' || c == '}') {
			name, value := span{s.text, start, end}.cut(":")
			switch name.folded() {
			case "version":
				if start == s.from+1 { // later, it is in a text such as userMetadata
					m.Version = value.number()
				}
			case "timestamp":
				m.Timestamp = cmp.Or(m.Timestamp, value.number())
			case "readversion":
				m.ReadVersion = cmp.Or(m.ReadVersion, value.number())
			case "operation":
				m.Operation = cmp.Or(m.Operation, value.words())
			case "txnid":
				m.TxnID = cmp.Or(m.TxnID, value.joined())
			case "engineinfo":
				winner = EngineOf(value.joined())
			}
			start = end + 1
		}
		if c == '{' {
			depth++
		} else if c == '}' {
			depth--
			if depth == 0 {
				return winner, end
			}
		}
	}
	return winner, start // it was cut off, so the rest of the text may belong to other messages
}

// appendMessage appends a message to a list. Stack traces repeat a message, often shortened. Of these, the longest
// stays.
func appendMessage(list []*Message, m *Message) []*Message {
	if i := slices.IndexFunc(list, func(old *Message) bool { return old.includes(m) || m.includes(old) }); i >= 0 {
		if list[i].includes(m) {
			if m.Engine == Databricks { // Spark is also what a message without evidence gets
				list[i].Engine = Databricks
			}
			m = list[i]
		}
		list = slices.Delete(list, i, i+1)
	}
	list = append(list, m)
	return list[max(len(list)-maxMessages, 0):]
}

// includes reports whether m says all that another message says.
func (m *Message) includes(other *Message) bool {
	texts := func(own, other string) bool { return other == "" || own == other }
	numbers := func(own, other *int64) bool { return other == nil || own != nil && *own == *other }
	return m.Kind == other.Kind && texts(m.Table, other.Table) && texts(m.Cause, other.Cause) &&
		numbers(m.Version, other.Version) && numbers(m.ReadVersion, other.ReadVersion) &&
		numbers(m.Timestamp, other.Timestamp) && texts(m.Operation, other.Operation) && texts(m.TxnID, other.TxnID) &&
		texts(m.Partition, other.Partition) && texts(m.File, other.File) && texts(m.Domain, other.Domain)
}
