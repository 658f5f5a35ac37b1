package cloud

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
	"uuid"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/app/workload"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/diskcache"
	"github.com/deltaskip/deltaskip/maintenance"
	"github.com/deltaskip/deltaskip/schema"
)

// These environment variables configure TestCachingProcess.
const (
	cachedTableVariable = "DELTASKIP_TEST_CACHED_TABLE" // its URL
	cacheDirVariable    = "DELTASKIP_TEST_CACHE_DIR"
	smallVolumeVariable = "DELTASKIP_TEST_SMALL_VOLUME" // if set, the process mounts a tmpfs on the cache's folder
)

const (
	cachedFiles    = 16_000
	sidecarRows    = 8000
	sidecarFolder  = deltalog.Dir + "/_sidecars"
	leastSidecar   = 2 << 20 // bytes; a reader gets a small sidecar with its footer, and never fetches a page
	committerBytes = 6 << 20 // too little for the adds, so each selection reads pages of the checkpoint
	volumeBytes    = 1 << 20
)

// A committer with a disk cache runs in a child process, and meets three kinds of trouble. Afterwards, the table must
// have exactly the files that the acknowledged MERGEs have left.
func TestDiskCacheOnMinIO(t *testing.T) {
	credentials(t)
	base := serverNamed(t, "MinIO").start(t)

	t.Run("kill", func(t *testing.T) {
		table := newCachedTable(t, base)
		victim := table.start(false)
		victim.work()
		victim.do("checkpoint")
		victim.work() // reads the new checkpoint into the cache, unless writing it did
		victim.killAtWork()

		table.downloaded.Store(0)
		successor := table.start(false)
		successor.work()
		downloaded := table.downloaded.Load()
		t.Logf("the restart downloaded %d bytes of sidecars; the checkpoint has %d", downloaded, table.bytes)
		if downloaded > table.bytes/10 {
			t.Error("the checkpoint was downloaded again")
		}
		successor.do("checkpoint")
		successor.work()
		successor.stop()
		table.verify()
	})

	t.Run("restored sidecar", func(t *testing.T) {
		table := newCachedTable(t, base)
		first := table.start(false)
		first.merge(1) // so the cache knows the sidecar, but lacks most of its pages
		first.stop()
		table.restoreSidecar()
		later := table.start(false)
		later.work()

		// Without its cache, the running process must ask for pages of a sidecar that it knows by the old ETag.
		table.restoreSidecar()
		if err := os.RemoveAll(table.cacheDir); err != nil {
			t.Fatal(err)
		}
		later.mayFail = 1
		later.work()
		later.do("checkpoint")
		later.stop()
		table.verify()
	})

	t.Run("full volume", func(t *testing.T) {
		table := newCachedTable(t, base)
		p := table.start(true)
		p.work()
		p.do("checkpoint")
		p.work()
		p.stop()
		if warnings := p.warningsAbout("cache"); warnings != 1 {
			t.Errorf("%d warnings about the cache, want 1; the process logged:\n%s", warnings, &p.stderr)
		}
		table.verify()
	})
}

// A cachedTable is a table on MinIO with its model. The file of key k has the ids from k*workload.RowsPerFile on.
type cachedTable struct {
	t        *testing.T
	base     *url.URL // of MinIO
	store    *Store   // without the proxy, and without a cache
	address  string   // through the proxy
	cacheDir string
	sidecar  string // the name of one in the first checkpoint
	bytes    int64  // of all sidecars in the first checkpoint

	downloaded atomic.Int64  // bytes of sidecars that the processes have received
	holding    atomic.Bool   // the proxy leaves writes of sidecars without a response
	held       chan struct{} // receives something after such a write

	unused  []int          // keys that no MERGE has had, in random order
	paths   []string       // by key, after the acknowledged MERGEs
	pending map[int]string // the new paths of MERGEs that may or may not be in the log
}

func newCachedTable(t *testing.T, base *url.URL) *cachedTable {
	const pathStyle = "&use_path_style=true"
	folder := fmt.Sprintf("tables/%d/t", folders.Add(1))
	c := &cachedTable{
		t: t, base: base, cacheDir: t.TempDir(), held: make(chan struct{}, 1),
		unused: rand.New(rand.NewPCG(*seed, 0)).Perm(cachedFiles),
		paths:  make([]string, cachedFiles), pending: map[int]string{},
	}
	c.store = must(Open(t.Context(), s3Table(base, folder)+pathStyle))
	t.Cleanup(func() { c.store.Close() })
	c.address = s3Table(serve(t, base.Scheme, c), folder) + pathStyle
	c.create()
	for e, err := range c.store.List(t.Context(), sidecarFolder, "") {
		if err != nil || e.Size < leastSidecar {
			t.Fatalf("the sidecar %+v is too small for this test (error: %v)", e, err)
		}
		c.sidecar = e.Name
		c.bytes += e.Size
	}
	return c
}

// create writes a V2 checkpoint whose files are in random order.
func (c *cachedTable) create() {
	w := workload.Workload{Adds: cachedFiles, Seed: 1, Columns: 8, Shuffled: true}
	state := &checkpoint.State{Version: 1, Protocol: w.Protocol(), Metadata: must(w.Metadata())}
	features := append(state.Protocol.ReaderFeatures, "v2Checkpoint")
	state.Protocol.ReaderFeatures = features
	state.Protocol.WriterFeatures = features
	state.Metadata.Configuration["delta.checkpointPolicy"] = "v2"
	state.Table = must(schema.Parse(state.Metadata.SchemaString, nil, state.Metadata.Configuration))
	state.Adds = func(yield func(*action.Add, error) bool) {
		for file := range must(w.Files()) {
			c.paths[keyOfFile(file)] = file.Path
			if !yield(new(*file), nil) { // the workload reuses the action
				return
			}
		}
	}
	commit := []byte(`{"commitInfo":{"operation":"WRITE"}}` + "\n")
	if err := c.store.PutIfAbsent(c.t.Context(), deltalog.CommitName(state.Version), commit); err != nil {
		c.t.Fatal(err)
	}
	must(checkpoint.Write(c.t.Context(), c.store, state, checkpoint.WriteOptions{V2: true, SidecarRows: sidecarRows}))
}

func keyOfFile(file *action.Add) int {
	return must(strconv.Atoi(string(colstats.Statistics(file.Stats).Value("minValues", "id")))) / workload.RowsPerFile
}

// ServeHTTP is the proxy between the processes and MinIO.
func (c *cachedTable) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	isSidecar := strings.Contains(r.URL.Path, sidecarFolder)
	if isSidecar && r.Method == http.MethodPut && c.holding.Load() {
		_, _ = io.Copy(io.Discard, r.Body) // only then does the server notice that the client has died
		select {
		case c.held <- struct{}{}:
		default:
		}
		<-r.Context().Done()
		return
	}
	if isSidecar {
		w = countedResponse{w, &c.downloaded}
	}
	forward := &proxy{server: c.base, plan: func(*http.Request) fault { return none }}
	forward.ServeHTTP(w, r)
}

type countedResponse struct {
	http.ResponseWriter
	bytes *atomic.Int64
}

func (c countedResponse) Write(p []byte) (int, error) {
	c.bytes.Add(int64(len(p)))
	return c.ResponseWriter.Write(p)
}

// restoreSidecar writes a sidecar again with the same bytes, as a restore from a backup does. A multipart upload and a
// single request give different ETags, so the two take turns.
func (c *cachedTable) restoreSidecar() {
	ctx := c.t.Context()
	data, before, err := c.store.Get(ctx, c.sidecar, c.bytes)
	if err != nil {
		c.t.Fatal(err)
	}
	client := s3Client(c.base)
	bucket := aws.String(bucketName)
	key := aws.String(prefixOf(c.store) + c.sidecar)
	if wasMultipart := strings.Contains(before.ETag, "-"); wasMultipart {
		must(client.PutObject(ctx, &s3.PutObjectInput{Bucket: bucket, Key: key, Body: bytes.NewReader(data)}))
	} else {
		id := must(client.CreateMultipartUpload(ctx, &s3.CreateMultipartUploadInput{Bucket: bucket, Key: key})).UploadId
		number := aws.Int32(1)
		part := must(client.UploadPart(ctx, &s3.UploadPartInput{
			Bucket: bucket, Key: key, UploadId: id, PartNumber: number, Body: bytes.NewReader(data),
		}))
		parts := &types.CompletedMultipartUpload{Parts: []types.CompletedPart{{ETag: part.ETag, PartNumber: number}}}
		must(client.CompleteMultipartUpload(ctx, &s3.CompleteMultipartUploadInput{
			Bucket: bucket, Key: key, UploadId: id, MultipartUpload: parts,
		}))
	}
	_, after, err := c.store.Get(ctx, c.sidecar, c.bytes)
	if err != nil || after.ETag == before.ETag {
		c.t.Fatalf("the sidecar still has the ETag %s (error: %v)", before.ETag, err)
	}
}

// verify compares all files of the table with the model.
func (c *cachedTable) verify() {
	ctx := c.t.Context()
	snapshot, err := deltalog.Open(c.store, deltalog.Options{}).Snapshot(ctx, deltalog.SnapshotOptions{})
	if err != nil {
		c.t.Fatal(err)
	}
	defer snapshot.Close()
	found := make([]int, cachedFiles)
	for file, err := range must(snapshot.State(ctx)).Adds {
		if err != nil {
			c.t.Fatal(err)
		}
		key := keyOfFile(file)
		if file.Path != c.paths[key] && file.Path != c.pending[key] {
			c.t.Fatalf("key %d is in %s, want %s", key, file.Path, c.paths[key])
		}
		found[key]++
	}
	for key, files := range found {
		if files != 1 {
			c.t.Fatalf("key %d has %d files", key, files)
		}
	}
}

// A cacheRequest is a line of input for TestCachingProcess. The response is the same line, with the error if any.
type cacheRequest struct {
	Op    string // "merge", "read" or "checkpoint"
	Key   int    // a merge replaces the file of this key
	Path  string // by a file with this path
	Error string
}

// A cachingProcess runs TestCachingProcess.
type cachingProcess struct {
	*cachedTable
	cmd     *exec.Cmd
	input   io.WriteCloser
	output  *bufio.Scanner
	stderr  bytes.Buffer // complete once the process has ended
	mayFail int          // how many more requests may fail
}

// start starts a process with the table's cache. With smallVolume, the cache is on a tmpfs that only this process sees.
func (c *cachedTable) start(smallVolume bool) *cachingProcess {
	const patience = 2 * time.Minute // ends a process that hangs, and with it the wait for its response
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	c.t.Cleanup(cancel)
	p := &cachingProcess{cachedTable: c, cmd: exec.CommandContext(ctx, os.Args[0], "-test.run=^TestCachingProcess$")}
	p.cmd.Env = append(os.Environ(), cachedTableVariable+"="+c.address, cacheDirVariable+"="+c.cacheDir)
	if smallVolume {
		p.cmd.Env = append(p.cmd.Env, smallVolumeVariable+"=1")
		// In a user namespace, mounting needs no privileges, and no mount propagates to the rest of the machine.
		p.cmd.SysProcAttr = &syscall.SysProcAttr{
			Cloneflags:  syscall.CLONE_NEWUSER | syscall.CLONE_NEWNS,
			UidMappings: []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}},
			GidMappings: []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}},
		}
	}
	p.input = must(p.cmd.StdinPipe())
	p.output = bufio.NewScanner(must(p.cmd.StdoutPipe()))
	p.cmd.Stderr = &p.stderr
	const skipped = "SKIPPED, not checked on a full volume: this machine allows no mounts in user namespaces: %v"
	err := p.cmd.Start()
	if smallVolume && (errors.Is(err, os.ErrPermission) || errors.Is(err, syscall.ENOSPC)) { // ENOSPC: a limit of 0
		c.t.Skipf(skipped, err)
	}
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(p.kill)
	if greeting := p.receive(); greeting.Error != "" {
		c.t.Skipf(skipped, greeting.Error)
	}
	return p
}

func (p *cachingProcess) kill() {
	_ = p.cmd.Process.Kill() // it may have ended
	_ = p.cmd.Wait()
}

// stop lets the process close its committer and its cache.
func (p *cachingProcess) stop() {
	p.input.Close()
	var rest strings.Builder
	for p.output.Scan() {
		fmt.Fprintln(&rest, p.output.Text())
	}
	if err := p.cmd.Wait(); err != nil {
		p.t.Fatalf("the process ended with %v:\n%s%s", err, &rest, &p.stderr)
	}
}

func (p *cachingProcess) send(r cacheRequest) {
	_ = json.NewEncoder(p.input).Encode(r) // receive reports a process that has ended
}

func (p *cachingProcess) receive() (r cacheRequest) {
	if p.output.Scan() && json.Unmarshal(p.output.Bytes(), &r) == nil {
		return r
	}
	unexpected := p.output.Text()
	p.stop()
	p.t.Fatalf("the process responded with %q:\n%s", unexpected, &p.stderr)
	return r
}

// await takes the next response, and updates the model.
func (p *cachingProcess) await() {
	r := p.receive()
	switch {
	case r.Error != "" && p.mayFail == 0:
		p.kill()
		p.t.Fatalf("%s failed: %s\n%s", r.Op, r.Error, &p.stderr)
	case r.Error != "":
		p.t.Logf("%s failed, which is allowed once: %s", r.Op, r.Error)
		p.mayFail--
	}
	p.record(r)
}

// record enters a response in the model, if it acknowledges a MERGE.
func (c *cachedTable) record(r cacheRequest) {
	if r.Op == "merge" && r.Error == "" {
		c.paths[r.Key] = r.Path
		delete(c.pending, r.Key)
	}
}

func (p *cachingProcess) do(op string) {
	p.send(cacheRequest{Op: op})
	p.await()
}

// startMerge sends a MERGE of a new key.
func (p *cachingProcess) startMerge() {
	key := p.unused[0]
	p.unused = p.unused[1:]
	p.pending[key] = "part-" + uuid.New().String() + ".parquet"
	p.send(cacheRequest{Op: "merge", Key: key, Path: p.pending[key]})
}

// merge runs n MERGEs, one after another.
func (p *cachingProcess) merge(n int) {
	for range n {
		p.startMerge()
		p.await()
	}
}

// work commits some MERGEs, and reads all pages of the checkpoint.
func (p *cachingProcess) work() {
	p.merge(10)
	p.do("read")
}

// killAtWork sends signal 9 while the process uploads a checkpoint, and has MERGEs in flight.
func (p *cachingProcess) killAtWork() {
	const merges = 100
	p.holding.Store(true)
	defer p.holding.Store(false)
	p.send(cacheRequest{Op: "checkpoint"})
	select {
	case <-p.held:
	case <-time.After(time.Minute):
		p.t.Fatal("the checkpoint wrote no sidecar")
	}
	for range merges {
		p.startMerge()
	}
	p.await()
	_ = p.cmd.Process.Kill()
	for p.output.Scan() { // acknowledgments that were on their way count, too
		var r cacheRequest
		if json.Unmarshal(p.output.Bytes(), &r) == nil {
			p.record(r)
		}
	}
	_ = p.cmd.Wait()
	p.t.Logf("killed with %d MERGEs in flight", len(p.pending))
}

// warningsAbout counts the warnings whose message has a word. The process must have ended.
func (p *cachingProcess) warningsAbout(word string) (n int) {
	for line := range bytes.Lines(p.stderr.Bytes()) {
		var record struct{ Level, Msg string }
		if json.Unmarshal(line, &record) == nil && record.Level == "WARN" && strings.Contains(record.Msg, word) {
			n++
		}
	}
	return n
}

// TestCachingProcess is the committer of [TestDiskCacheOnMinIO]. It serves requests concurrently until its input ends.
// Its first line of output says that it is ready, or that it may not mount a volume.
func TestCachingProcess(t *testing.T) {
	table := os.Getenv(cachedTableVariable)
	if table == "" {
		t.Skip("not a test of its own")
	}
	slog.SetDefault(slog.New(slog.NewJSONHandler(os.Stderr, nil)))
	respond := func(r cacheRequest, err error) {
		if err != nil {
			r.Error = err.Error()
		}
		fmt.Printf("%s\n", must(json.Marshal(r)))
	}
	dir := os.Getenv(cacheDirVariable)
	if os.Getenv(smallVolumeVariable) != "" {
		err := syscall.Mount("tmpfs", dir, "tmpfs", 0, fmt.Sprint("size=", volumeBytes))
		if errors.Is(err, os.ErrPermission) {
			respond(cacheRequest{}, err)
			return
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	store := must(Open(t.Context(), table))
	defer store.Close()
	cached := must(diskcache.New(store, dir, diskcache.Options{Table: table}))
	defer cached.Close()
	serveCached(t, cached, respond)
}

func serveCached(t *testing.T, store logstore.Store, respond func(cacheRequest, error)) {
	ctx := t.Context()
	o := conflict.GroupOptions{SharedLimit: conflict.NewSharedLimit(committerBytes, 0)}
	committer := must(conflict.OpenCommitter(ctx, store, o))
	defer committer.Close()
	respond(cacheRequest{}, nil)

	var serving sync.WaitGroup
	defer serving.Wait()
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		var r cacheRequest
		if err := json.Unmarshal(input.Bytes(), &r); err != nil {
			t.Fatal(err)
		}
		serving.Go(func() {
			var err error
			switch r.Op {
			case "merge":
				err = replaceFile(ctx, committer, r.Key, r.Path)
			case "read":
				err = readAllAdds(ctx, committer.Log())
			case "checkpoint":
				_, err = maintenance.Checkpoint(ctx, committer.Log(), maintenance.CheckpointOptions{})
			}
			respond(r, err)
		})
	}
}

// replaceFile commits a MERGE that moves the rows of a key's file to a new path.
func replaceFile(ctx context.Context, committer *conflict.GroupCommitter, key int, path string) error {
	index := committer.Index()
	txn, err := index.Begin(ctx)
	if err != nil {
		return err
	}
	byID := must(conflict.Prepare(txn.Metadata, "id = ?"))
	files, err := index.SelectFiles(ctx, txn, byID.With(key*workload.RowsPerFile+1))
	if err != nil {
		return err
	}
	if len(files) != 1 {
		return fmt.Errorf("key %d selected %d files", key, len(files))
	}
	const dataChange = true
	successor := *files[0]
	successor.Path = path
	successor.DataChange = dataChange
	successor.ModificationTime = time.Now().UnixMilli() // the committer would check that an old file exists
	txn.Actions = append(txn.Actions, files[0].Removal(new(time.Now().UnixMilli()), dataChange), &successor)
	txn.Describe("MERGE", "test")
	_, err = committer.Commit(ctx, txn)
	return err
}

// readAllAdds reads the newest version with all its statistics, and checks the number of files.
func readAllAdds(ctx context.Context, log *deltalog.Log) error {
	snapshot, err := log.Snapshot(ctx, deltalog.SnapshotOptions{})
	if err != nil {
		return err
	}
	defer snapshot.Close()
	state, err := snapshot.State(ctx)
	if err != nil {
		return err
	}
	files := 0
	for _, err := range state.Adds {
		if err != nil {
			return err
		}
		files++
	}
	if files != cachedFiles {
		return fmt.Errorf("the table has %d files, want %d", files, cachedFiles)
	}
	return nil
}
