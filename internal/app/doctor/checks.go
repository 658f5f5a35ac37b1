package doctor

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/store/storekind"
	"github.com/deltaskip/deltaskip/logstore"
)

// Small files go where commits go, and large ones where data files go, because permissions may differ by folder.
const smallDir, largeDir = deltalog.Dir, ""

func (e *exam) writeAndRead(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, firstTime)
	defer cancel()
	data := []byte("written by deltaskip doctor, and safe to delete")
	e.small, e.sent = e.newFile(smallDir, "small"), time.Now()
	if err := e.store.Put(ctx, e.small, data); err != nil {
		if !errors.Is(err, logstore.ErrOutcomeUnknown) {
			e.files = nil
		}
		return "", err
	}
	e.answered = time.Now()
	found, entry, err := e.store.Get(ctx, e.small, 1<<10)
	if errors.Is(err, logstore.ErrNotFound) || err == nil && !bytes.Equal(found, data) {
		return "", errors.New("a file can't be read as it was written: remove any cache or CDN in front of the store")
	}
	e.stamped = entry.ModTime
	return "a new file can be read immediately", err
}

// racers is how many writers try to create one file at the same time.
const racers = 4

func (e *exam) conditionalWrites(ctx context.Context) (string, error) {
	name := e.newFile(smallDir, "race")
	results := make([]error, racers+1)
	create := func(writer int) { results[writer] = e.store.PutIfAbsent(ctx, name, fmt.Append(nil, writer)) }
	var race sync.WaitGroup
	for writer := range racers {
		race.Go(func() { create(writer) })
	}
	race.Wait()
	create(racers) // one more, after the race
	var winners []int
	for writer, err := range results {
		if err == nil {
			winners = append(winners, writer)
		} else if !errors.Is(err, logstore.ErrExists) {
			return "", err
		}
	}
	found, _, err := e.store.Get(ctx, name, 1<<10)
	if err != nil {
		return "", err
	}
	if len(winners) != 1 || string(found) != fmt.Sprint(winners[0]) {
		return "", fmt.Errorf("%d of %d writers created the same file: %w: "+
			"upgrade the store, and check that no proxy drops the header", len(winners), len(results),
			logstore.ErrNotExclusive)
	}
	return fmt.Sprintf("exactly one of %d writers created a file", len(results)), nil
}

func (e *exam) listingOrder(ctx context.Context) (string, error) {
	var want []string
	// Neither the order of writing, of numbers, nor of a dictionary.
	for _, suffix := range []string{"a", "9", "B", "10"} {
		want = append(want, e.newFile(smallDir, "list-"+suffix))
		if err := e.store.Put(ctx, want[len(want)-1], nil); err != nil {
			return "", err
		}
	}
	slices.Sort(want)
	var listed []string
	for entry, err := range e.store.List(ctx, smallDir, want[0]) {
		if err != nil {
			return "", err
		}
		if listed = append(listed, entry.Name); len(listed) == len(want)-1 {
			break
		}
	}
	if !slices.Equal(listed, want[1:]) {
		return "", fmt.Errorf(
			"the store lists %q instead of %q: readers need listings that are sorted, and show new files immediately",
			listed, want[1:])
	}
	return "new files are listed immediately, in order, from a name on", nil
}

// maxSkew is how far the clocks may differ without a warning. Stores round times to seconds.
const maxSkew = 10 * time.Second

func (e *exam) clock(context.Context) (string, error) {
	if e.stamped.IsZero() {
		return "the store keeps no times", errors.ErrUnsupported
	}
	skew, direction := e.sent.Sub(e.stamped), "ahead of"
	if e.stamped.After(e.answered) {
		skew, direction = e.stamped.Sub(e.answered), "behind"
	}
	if skew > maxSkew {
		return "", warning{fmt.Errorf("this machine's clock is %v %s the store's: synchronize it (NTP), "+
			"because the times of commits and the ages of files depend on it", skew.Round(time.Second), direction)}
	}
	return fmt.Sprintf("within %v of the store's", maxSkew), nil
}

// farAway is the time for a read beyond which the store is probably in another region.
const farAway = 250 * time.Millisecond

func (e *exam) roundTrip(ctx context.Context) (string, error) {
	write, err := median(func(i int) error {
		return e.store.PutIfAbsent(ctx, e.newFile(smallDir, fmt.Sprint("trip-", i)), []byte("{}"))
	})
	if err != nil {
		return "", err
	}
	read, err := median(func(int) error {
		_, _, err := e.store.Get(ctx, e.small, 1<<10)
		return err
	})
	detail := fmt.Sprintf("a read takes %v, a conditional write %v", read, write)
	if err == nil && read > farAway {
		err = warning{errors.New(detail + ": commits will be slow; run writers in the store's region")}
	}
	return detail, err
}

// median returns the median time of a few requests.
func median(request func(i int) error) (time.Duration, error) {
	var times [5]time.Duration
	for i := range times {
		begun := time.Now()
		if err := request(i); err != nil {
			return 0, err
		}
		times[i] = time.Since(begun)
	}
	slices.Sort(times[:])
	return times[len(times)/2].Round(10 * time.Microsecond), nil
}

// largeBytes is more than one part in every store, if the upload has the least memory.
const largeBytes = 6 << 20

// largeUpload writes a file as a data file is written, and another one as a checkpoint is.
func (e *exam) largeUpload(ctx context.Context) (string, error) {
	data := make([]byte, largeBytes)
	rand.Read(data)
	name, begun := e.newFile(largeDir, "data"), time.Now()
	if err := e.upload(ctx, name, data, storekind.PartUpload.Unconditional, logstore.Upload.Commit); err != nil {
		return "the store writes each file as a whole", err
	}
	took := time.Since(begun)
	e.large = name
	if err := e.compareEnd(ctx, name, data); err != nil {
		return "", err
	}
	name = e.newFile(smallDir, "checkpoint")
	if err := e.upload(ctx, name, data, nil, commitIfAbsent); err != nil {
		return "", err
	}
	return fmt.Sprintf("%d MiB took %v", largeBytes>>20, took.Round(time.Millisecond)), e.compareEnd(ctx, name, data)
}

func commitIfAbsent(u logstore.Upload) error {
	if absent, ok := u.(logstore.AbsentUpload); ok {
		return absent.CommitIfAbsent()
	}
	return u.Commit()
}

// upload streams a file, and calls end. If the store sends parts, it first calls prepare, unless that is nil.
func (e *exam) upload(
	ctx context.Context, name string, data []byte, prepare func(storekind.PartUpload), end func(logstore.Upload) error,
) error {
	creator, ok := e.store.(logstore.Creator)
	if !ok {
		return errors.ErrUnsupported
	}
	u, err := creator.Create(ctx, name)
	if err != nil {
		return err
	}
	defer u.Discard()
	if parts, ok := u.(storekind.PartUpload); ok {
		parts.Limit(0)
		if prepare != nil {
			prepare(parts)
		}
	}
	if _, err := u.Write(data); err != nil {
		return err
	}
	return end(u)
}

// compareEnd reads the end of a file as a range, as readers of Parquet do. The range begins in the first part.
func (e *exam) compareEnd(ctx context.Context, name string, data []byte) error {
	f, err := e.store.Open(ctx, name)
	if err != nil {
		return err
	}
	defer f.Close()
	want := data[len(data)-(1<<20+100):]
	found := make([]byte, len(want))
	if f.Size() == int64(len(data)) {
		if n, err := f.ReadAt(found, int64(len(data)-len(want))); n < len(found) {
			return err
		}
	}
	if !bytes.Equal(found, want) {
		return fmt.Errorf("a file of %d bytes came back with %d bytes, or with others: "+
			"on a store like S3, set request_checksum_calculation=when_required", len(data), f.Size())
	}
	return nil
}

func (e *exam) abortedUpload(ctx context.Context) (string, error) {
	if e.large == "" {
		return "it needs a large upload", errors.ErrUnsupported
	}
	err := e.upload(ctx, e.newFile(largeDir, "aborted"), make([]byte, largeBytes), nil, func(u logstore.Upload) error {
		if parts, ok := u.(storekind.PartUpload); ok {
			return parts.Abort()
		}
		return nil
	})
	if errors.Is(err, logstore.ErrDenied) {
		err = warning{fmt.Errorf("the parts of failed uploads stay, and are billed, as is one of this test: %w", err)}
	}
	return "an upload can be aborted", err
}

func (e *exam) encryption(ctx context.Context) (string, error) {
	small, err := storekind.Encryption(ctx, e.store, e.small)
	if errors.Is(err, errors.ErrUnsupported) {
		return "the store doesn't say how it encrypts files", errors.ErrUnsupported
	}
	if err != nil || e.large == "" {
		return small, err
	}
	large, err := storekind.Encryption(ctx, e.store, e.large)
	if err == nil && large != small {
		err = warning{fmt.Errorf("commits get %s, but data files get %s: check the store's settings", small, large)}
	}
	return small, err
}

func (e *exam) deletes(ctx context.Context) (string, error) {
	if len(e.files) == 0 {
		return "no file was written", errors.ErrUnsupported
	}
	failures := make([]error, len(e.files))
	var all sync.WaitGroup
	for i, name := range e.files {
		all.Go(func() { failures[i] = e.delete(ctx, name) })
	}
	all.Wait()
	var left []string
	for i, err := range failures {
		pattern := path.Join(path.Dir(e.files[i]), e.scratch+"*")
		if err != nil && !slices.Contains(left, pattern) {
			left = append(left, pattern)
		}
	}
	if err := cmp.Or(failures...); err != nil {
		return "", fmt.Errorf("commits need no deletes, but cleanups do, and busy writers are slow without them: "+
			"allow deletes, and delete the files %s yourself: %w", strings.Join(left, ", "), err)
	}
	return "all files of this test are gone", nil
}

func (e *exam) delete(ctx context.Context, name string) error {
	if err := e.store.Delete(ctx, name); err != nil && !errors.Is(err, logstore.ErrNotFound) {
		return err
	}
	if f, err := e.store.Open(ctx, name); err == nil {
		f.Close()
		return fmt.Errorf("%s still exists after it was deleted", name)
	}
	return nil
}
