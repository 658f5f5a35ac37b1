package cloud

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/ledger"
	"github.com/deltaskip/deltaskip/logstore"
)

var sparkCommits = flag.Int("spark", 0, "how many times Spark commits in each part of TestBesideSpark")

// Spark and committers behind faults race for the same versions. Each commit that either side was acknowledged must be
// in the log exactly once. Only S3SingleDriverLogStore, the default before Delta 4.5 and its fallback since,
// overwrites commits. The committers must report exactly those, and a default committer must refuse only beside it.
func TestBesideSpark(t *testing.T) {
	if *sparkCommits == 0 { // Spark takes a gigabyte to install
		t.Skip("SKIPPED, not checked beside Spark: run ../spark/setup.sh, and this test with -spark 30")
	}
	credentials(t)
	minio := serverNamed(t, "MinIO")
	onS3 := func(t *testing.T, overwrites bool, settings ...string) {
		direct, folder := minio.start(t), fmt.Sprintf("tables/%d/t", folders.Add(1))
		_, faulty := behind(t, direct, *seed, *share, allFaults...)
		r := newSparkRace(t, minio.at(t, direct, folder), func() logstore.Store { return minio.at(t, faulty, folder) })
		held := &url.URL{Scheme: "http", Host: relay(t, direct.Host, claimOnS3, r.contest)}
		r.run("s3a://"+bucketName+"/"+folder, append(s3aSettings(held), settings...))
		r.check(overwrites)
	}
	t.Run("conditional", func(t *testing.T) {
		onS3(t, false, "spark.delta.logStore.s3a.impl=com.github.deltaskip.spark.S3ConditionalLogStore", idempotent)
	})
	t.Run("default", func(t *testing.T) { onS3(t, false) })
	t.Run("single", func(t *testing.T) {
		onS3(t, true, "spark.delta.logStore.s3a.impl=io.delta.storage.S3SingleDriverLogStore")
	})
	t.Run("fallback", func(t *testing.T) { onS3(t, true, "spark.hadoop.fs.s3a.create.conditional.enabled=false") })
	t.Run("locktable", func(t *testing.T) {
		if _, err := os.Stat(sparkPath("jars", "lock-table-with-endpoint.jar")); err != nil {
			t.Skipf("SKIPPED, not checked with Spark's lock table: %v; give ../spark/setup.sh the source of Delta Lake",
				err)
		}
		l := newLockedTable(t, minio.start(t), lockServer(t))
		createLocks(t, l.open().Entries.Client)
		_, open := lockFaults(t, l, *seed, *share, allFaults...)
		r := newSparkRace(t, l.open(), open)
		_, locks := behind(t, l.locks, *seed, 0) // moto has one thread, which a connection that is held would block
		const class = "io.delta.storage.S3DynamoDBLogStore"
		r.run("s3a://"+bucketName+"/"+l.folder,
			append(s3aSettings(l.s3), "spark.delta.logStore.s3a.impl="+class, idempotent,
				"spark."+class+".ddb.endpoint=http://"+relay(t, locks.Host, claimInLocks, r.contest),
				"spark."+class+".ddb.region=us-east-1",
				"spark."+class+".credentials.provider=com.amazonaws.auth.EnvironmentVariableCredentialsProvider",
			))
		r.check(false)
	})
	t.Run("hdfs", func(t *testing.T) {
		h := startHadoop(t, 1000)
		t.Setenv("HADOOP_USER_NAME", "root")
		_, faulty := behind(t, h.first, *seed, *share, allFaults...)
		r := newSparkRace(t, h.open(t, h.first.Host), func() logstore.Store { return h.open(t, faulty.Host) })
		r.run("hdfs://"+relay(t, h.rpc, claimOnHDFS, r.contest)+"/"+t.Name(), nil)
		r.check(false)
	})
}

const idempotent = "spark.databricks.delta.commit.idempotencyCheck.enabled=true"

// sparkPath returns the path of a file that ../spark/setup.sh has installed.
func sparkPath(folder string, names ...string) string {
	return filepath.Join(append([]string{"..", "spark", "." + folder}, names...)...)
}

// s3aSettings returns the settings by which Spark finds a server.
func s3aSettings(base *url.URL) []string {
	var settings []string
	for name, value := range map[string]string{
		"endpoint": base.String(), "endpoint.region": os.Getenv("AWS_REGION"), "path.style.access": "true",
		"connection.ssl.enabled": "false",
		"access.key":             os.Getenv("AWS_ACCESS_KEY_ID"), "secret.key": os.Getenv("AWS_SECRET_ACCESS_KEY"),
		"aws.credentials.provider": "org.apache.hadoop.fs.s3a.SimpleAWSCredentialsProvider",
	} {
		settings = append(settings, "spark.hadoop.fs.s3a."+name+"="+value)
	}
	return settings
}

// A sparkRace lets Spark and two committers append to one table. Spark sets the pace, because a committer that never
// pauses starves it, and one that pauses hardly ever meets it. The rival writes each version at the moment when Spark
// does. The bystander commits at a random time after each commit of Spark.
type sparkRace struct {
	t                *testing.T
	plain            logstore.Store
	rival, bystander *conflict.Committer
	told             ledger.Ledger
	committing       sync.WaitGroup
	tags             []string // of the commits that Spark was acknowledged
	files            int      // in the table, as Spark counts them in the end
	elapsed          time.Duration

	contesting sync.Mutex    // held from a claim of Spark until the rival has committed
	lead       time.Duration // of the rival over Spark; may be negative
	step       time.Duration // the last change of lead
	claims     int
	won, lost  int // by the rival, of the versions that both wrote

	mu          sync.Mutex
	attempted   map[int64]bool // versions that a committer tried to write
	warnings    int
	overwritten []*conflict.OverwrittenError
}

// newSparkRace creates a table in plain. Each committer gets a store from open.
func newSparkRace(t *testing.T, plain logstore.Store, open func() logstore.Store) *sparkRace {
	if err := plain.PutIfAbsent(t.Context(), deltalog.CommitName(0), createTable()); err != nil {
		t.Fatal(err)
	}
	r := &sparkRace{t: t, plain: plain, attempted: map[int64]bool{}}
	committer := func() *conflict.Committer {
		o := conflict.CommitOptions{SkipProbe: true, Observer: r, Spark: conflict.WarnOfSpark}
		c, err := conflict.NewCommitter(t.Context(), deltalog.Open(open(), deltalog.Options{}), o)
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	r.rival, r.bystander = committer(), committer()
	return r
}

// Observe implements [conflict.Observer].
func (r *sparkRace) Observe(_ context.Context, e conflict.Event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch e := e.(type) {
	case conflict.Attempted:
		r.attempted[e.Version] = true
	case conflict.SparkSeen:
		r.warnings++
	case conflict.NotCompared:
		r.t.Logf("not compared: %+v", e)
	case *conflict.OverwrittenError:
		r.overwritten = append(r.overwritten, e)
	}
}

// contest lets the rival write the version that Spark is claiming. It returns when Spark's request is to go on.
func (r *sparkRace) contest(version int64) {
	r.contesting.Lock()
	_ = r.rival.Refresh(r.t.Context()) // after an error, the version below is too old
	txn, err := r.rival.Begin(r.t.Context())
	if err != nil || txn.ReadVersion != version-1 { // a fault, or the bystander was faster
		r.contesting.Unlock()
		return
	}
	r.claims++
	lead := r.lead
	r.committing.Go(func() {
		defer r.contesting.Unlock()
		time.Sleep(-lead)
		got, err := r.told.Commit(r.t.Context(), r.rival, txn, fmt.Sprintf("rival-%d.parquet", r.claims))
		r.mu.Lock()
		defer r.mu.Unlock()
		if err != nil || !r.attempted[version] {
			return
		}
		r.note(got.Version == version)
	})
	time.Sleep(lead)
}

// note counts a race, and moves the lead in favor of its loser, so that races are close on any machine. The step
// doubles while one side keeps winning.
func (r *sparkRace) note(won bool) {
	const least, most = 4 * time.Millisecond, 200 * time.Millisecond
	if won {
		r.won++
		r.step = max(min(2*r.step, -least), -most)
	} else {
		r.lost++
		r.step = min(max(2*r.step, least), most)
	}
	r.lead += r.step
}

// run starts Spark, and waits until all writers have ended.
func (r *sparkRace) run(table string, settings []string) {
	t, begin := r.t, time.Now()
	args := []string{filepath.Join("..", "spark", "writer.py"), sparkPath("jars"), table, fmt.Sprint(*sparkCommits)}
	spark := exec.CommandContext(t.Context(), sparkPath("venv", "bin", "python"), append(args, settings...)...)
	spark.Env = append(os.Environ(), "SPARK_LOCAL_IP=127.0.0.1")
	var stderr bytes.Buffer
	spark.Stderr = &stderr
	in, err := spark.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := spark.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := spark.Start(); err != nil {
		t.Fatal(err)
	}
	for lines := bufio.NewScanner(out); lines.Scan(); {
		switch word, rest, _ := strings.Cut(lines.Text(), " "); word {
		case "committed":
			t.Log(lines.Text())
			r.tags = append(r.tags, rest)
			r.committing.Go(func() {
				time.Sleep(rand.N(time.Second))
				if txn, err := r.bystander.Begin(t.Context()); err == nil {
					// The ledger has the error.
					_, _ = r.told.Commit(t.Context(), r.bystander, txn, "after-"+rest+".parquet")
				}
			})
		case "done":
			r.committing.Wait()
			in.Close()
		case "files":
			fmt.Sscan(rest, &r.files)
		}
	}
	if err := spark.Wait(); err != nil || len(r.tags) != *sparkCommits {
		t.Errorf("Spark has committed %d times: %v\n%s", len(r.tags), err, &stderr)
	}
	r.committing.Wait()
	r.rival.Close()
	r.bystander.Close()
	r.elapsed = time.Since(begin)
}

// validateByDefault returns the error with which a new committer would refuse to commit.
func (r *sparkRace) validateByDefault() error {
	ctx := r.t.Context()
	c, err := conflict.NewCommitter(ctx, deltalog.Open(r.plain, deltalog.Options{}), conflict.CommitOptions{})
	if err != nil {
		return err
	}
	defer c.Close()
	txn, err := c.Begin(ctx)
	if err != nil {
		return err
	}
	return c.Validate(ctx, txn)
}

// check compares the log with what the writers were told.
func (r *sparkRace) check(overwrites bool) {
	t := r.t
	log := contents(t, r.plain)
	for _, tag := range r.tags {
		times := 0
		for _, commit := range log {
			times += strings.Count(commit, `"userMetadata":"`+tag+`"`)
		}
		if times != 1 {
			t.Errorf("Spark's commit %s is in the log %d times", tag, times)
		}
	}
	for _, e := range r.overwritten {
		if !r.told.Overwritten(e) || e.TxnID == "" || !strings.HasPrefix(e.Winner.Engine, "Apache-Spark/") {
			t.Errorf("wrong report: %v", e)
		}
	}
	inLog := commitsOf(t, r.plain)
	r.told.Check(t, inLog)
	if r.files != len(inLog) {
		t.Errorf("Spark counts %d files, and the log has %d", r.files, len(inLog))
	}
	if overwrites != (len(r.overwritten) > 0) || overwrites != (r.warnings > 0) || overwrites && r.warnings != 2 {
		t.Errorf("%d commits were overwritten, and %d committers warned of Spark", len(r.overwritten), r.warnings)
	}
	if err := r.validateByDefault(); errors.Is(err, conflict.ErrSpark) != overwrites || err != nil && !overwrites {
		t.Errorf("a committer with default options: %v", err)
	}
	if min(r.won, r.lost) <= *sparkCommits/10 {
		t.Error("the writers have hardly raced, or one side has won nearly all races")
	}
	t.Logf("Spark: %d commits. Go: %s. Races for one version: Go won %d and lost %d. Overwritten and reported: %d",
		len(r.tags), r.told.Summary(r.elapsed), r.won, r.lost, len(r.overwritten))
}
