// Package notice keeps a vacuum from deleting a file while another process commits it.
//
// A vacuum polls the log, and then deletes. A writer of old files looks for the files, and then commits. Both can
// succeed at once, and the table then names a file that is gone. So each side first posts the names of its files, and
// then reads the notices of the other side:
//
//	vacuum   post "delete" ─► read "keep" ───► poll the log ───────► delete ─► withdraw
//	writer   post "keep" ───► read "delete" ─► look for the files ─► commit ─► withdraw
//
// The side that posts second finds the other's notice, or the finished work. A vacuum then spares the file, and a
// writer fails. Neither waits, and the clocks of the two need not agree. Only writers whose files are in danger post
// notices. Other engines and earlier releases ignore them.
//
// A notice is the file KIND-UUID in [Dir]. It has a line for each name, quoted as in Go 1.26. Earlier releases
// quote as their own Go does, so readers compare the names and not the lines.
package notice

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"
	"uuid"

	"github.com/deltaskip/deltaskip/internal/delta/filename"
	"github.com/deltaskip/deltaskip/internal/run/cleanup"
	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/internal/store/refusal"
	"github.com/deltaskip/deltaskip/internal/value/unicode15"
	"github.com/deltaskip/deltaskip/logstore"
)

// Dir has the notices. Readers of the log ignore its subfolders.
const Dir = "_delta_log/_deltaskip/notices"

const (
	// lifetime is the age from which a notice counts as that of a dead process.
	lifetime = time.Hour
	// Valid is for how long a process may rely on its notice. The rest of the lifetime is for requests under way.
	Valid = lifetime / 2
)

// A Kind says what a process is about to do with some files.
type Kind string

// These are the two sides.
const (
	Keep   Kind = "keep"
	Delete Kind = "delete"
)

// A Notice is a list of files that a process has posted.
type Notice struct {
	// Contested has the files that the other side has posted, too. The case of names is ignored.
	Contested map[string]bool
	// Undeleted is why an expired notice is still there, or nil. It affects no result.
	Undeleted error

	store logstore.Store
	name  string
}

// Post posts the names of files in a store, and reads the notices of the other side. Withdraw the notice when the work
// has certainly ended. While a request may still take effect, leave the notice to expire.
func Post(ctx context.Context, store logstore.Store, kind Kind, files []string) (*Notice, error) {
	n := &Notice{store: store, name: fmt.Sprintf("%s/%s-%s", Dir, kind, uuid.NewV4())}
	ctx = hedge.Harmless(ctx) // no name is used twice, and a notice that comes back expires
	err := store.Put(ctx, n.name, textOf(files))
	if err == nil {
		err = n.readOthers(ctx, kind, files)
	}
	if err != nil {
		n.Withdraw(ctx)
		if refusal.Is(err) {
			err = refusal.Advise(err, "let this user list, read, write and delete the files of that directory")
		}
		// An unknown outcome of this request must not be taken for that of a commit.
		return nil, fmt.Errorf("posting a notice in %s: %w", Dir, certain{err})
	}
	return n, nil
}

func textOf(files []string) (text []byte) {
	for _, file := range files {
		text = append(text, unicode15.Quote(file)...)
		text = append(text, '\n')
	}
	return text
}

// certain is an error that matches all that its cause does, except for [logstore.ErrOutcomeUnknown].
type certain struct{ cause error }

func (e certain) Error() string { return e.cause.Error() }

func (e certain) Is(target error) bool {
	return target != logstore.ErrOutcomeUnknown && errors.Is(e.cause, target)
}

// readOthers sets n.Contested, and deletes notices that have expired.
func (n *Notice) readOthers(ctx context.Context, own Kind, files []string) error {
	var all []logstore.Entry
	for e, err := range n.store.List(ctx, Dir, "") {
		if err != nil {
			return err
		}
		all = append(all, e)
	}
	now := time.Now()
	if i := slices.IndexFunc(all, func(e logstore.Entry) bool { return e.Name == n.name }); i >= 0 {
		now = all[i].ModTime // by the store's clock, like the times of the others
	}
	var expired []string
	posted := map[string]bool{}
	for _, e := range all {
		switch kind, _, _ := strings.Cut(path.Base(e.Name), "-"); {
		case now.Sub(e.ModTime) > lifetime:
			expired = append(expired, e.Name)
		case Kind(kind) != own && (Kind(kind) == Keep || Kind(kind) == Delete):
			text, _, err := n.store.Get(ctx, e.Name, max(e.Size, 1))
			if err != nil && !errors.Is(err, logstore.ErrNotFound) { // otherwise its work has ended
				return err
			}
			for line := range strings.SplitSeq(string(text), "\n") {
				if file, err := strconv.Unquote(line); err == nil {
					posted[filename.Fold(file)] = true
				}
			}
		}
	}
	n.Contested = map[string]bool{}
	for _, file := range files {
		if posted[filename.Fold(file)] {
			n.Contested[file] = true
		}
	}
	n.Undeleted = n.deleteExpired(ctx, expired)
	return nil
}

// deleteExpired deletes some notices, and leaves the rest to the next process. The caller waits meanwhile, and writers
// that may not delete can have left any number. The choice is random, so that a locked file shields no others.
func (n *Notice) deleteExpired(ctx context.Context, names []string) error {
	const most = 16
	for _, i := range rand.Perm(len(names))[:min(len(names), most)] {
		if err := n.store.Delete(ctx, names[i]); err != nil && !errors.Is(err, logstore.ErrNotFound) {
			return err
		}
	}
	return nil
}

// Withdraw withdraws the notice, even if ctx has ended. If that fails, the notice expires.
func (n *Notice) Withdraw(ctx context.Context) {
	cleanup.Run(ctx, func(ctx context.Context) {
		ctx = hedge.Harmless(ctx)
		if err := n.store.Delete(ctx, n.name); err != nil && !errors.Is(err, logstore.ErrNotFound) {
			_ = n.store.Put(ctx, n.name, nil) // a process that may not delete can still empty its notice
		}
	})
}

// Narrow withdraws the notice for all but some of its files, even if ctx has ended. The rest expires.
func (n *Notice) Narrow(ctx context.Context, files []string) {
	if len(files) == 0 {
		n.Withdraw(ctx)
		return
	}
	cleanup.Run(ctx, func(ctx context.Context) { _ = n.store.Put(hedge.Harmless(ctx), n.name, textOf(files)) })
}
