package cloud

import (
	"bufio"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// A hadoop is Hadoop's own HDFS with two name nodes. "servers.sh hadoop" installs it.
type hadoop struct {
	first, second *url.URL // WebHDFS of the name nodes; the first one is active at the start
	rpc           string   // address of the first one for Hadoop's clients
	failOver      func()   // makes the other name node active
}

// startHadoop starts a cluster whose listings have pages of the given number of files.
func startHadoop(t *testing.T, page int) *hadoop {
	if testing.Short() {
		t.Skip("SKIPPED: short tests don't start Hadoop")
	}
	jars := filepath.Join(".servers", "hadoop")
	if _, err := os.Stat(jars); err != nil {
		t.Skipf("SKIPPED, HDFS is only checked against a fake: %v; \"servers.sh hadoop\" installs Hadoop, if there "+
			"are Java and Maven", err)
	}
	cluster := exec.CommandContext(t.Context(), "java", "-Xmx1g", "-XX:TieredStopAtLevel=1", "-cp",
		filepath.Join(jars, "*"),
		filepath.Join("testdata", "hadoop", "MiniCluster.java"), t.TempDir(), fmt.Sprint(page))
	in, err := cluster.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cluster.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cluster.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		in.Close()
		time.AfterFunc(20*time.Second, func() { _ = cluster.Process.Kill() })
		_ = cluster.Wait()
	})
	lines := bufio.NewScanner(out)
	var first, second, rpc int
	if !lines.Scan() {
		t.Fatal("Hadoop ended before it was ready")
	}
	if _, err := fmt.Sscanf(lines.Text(), "ready %d %d %d", &first, &second, &rpc); err != nil {
		t.Fatalf("%s: %v", lines.Text(), err)
	}
	at := func(port int) *url.URL { return &url.URL{Scheme: "http", Host: fmt.Sprint("127.0.0.1:", port)} }
	return &hadoop{first: at(first), second: at(second), rpc: at(rpc).Host, failOver: func() {
		fmt.Fprintln(in)
		if !lines.Scan() {
			t.Fatal("no name node took over")
		}
	}}
}

// open opens the folder with the name of the test, through the given name nodes.
func (h *hadoop) open(t *testing.T, nameNodes ...string) logstore.Store {
	folder := strings.ReplaceAll(t.Name(), ",", "")
	s, err := Open(t.Context(), fmt.Sprintf("hdfs://%s/%s?user=root&namenodes=%s",
		h.rpc, folder, strings.Join(nameNodes, ",")))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return s
}

// The store keeps its contract on Hadoop, also when another name node takes over.
func TestHadoop(t *testing.T) {
	h := startHadoop(t, 5)
	open := func(t *testing.T) logstore.Store { return h.open(t, h.second.Host, h.first.Host) }
	storetest.TestStore(t, open)
	s := open(t)
	for version := range int64(4) {
		if err := s.PutIfAbsent(t.Context(), deltalog.CommitName(version), []byte("{}")); err != nil {
			t.Errorf("version %d: %v", version, err)
		}
		h.failOver()
	}
}

// Hadoop passes the tests of the other stores, with faults on the way to the name node.
func TestHadoopBehindFaults(t *testing.T) {
	h := startHadoop(t, 1000)
	t.Run("linearizable", func(t *testing.T) {
		for round := range uint64(10) {
			_, base := behind(t, h.first, *seed+round, 0.1, allFaults...)
			checkLinearizable(t, h.open(t, base.Host), *seed+round, func(i int) string {
				return fmt.Sprintf("%d/%d", round, i)
			})
		}
	})
	t.Run("committers", func(t *testing.T) {
		p, base := behind(t, h.first, *seed, *share, allFaults...)
		race(t, h.open(t, h.first.Host), func() logstore.Store { return h.open(t, base.Host) }, p.count)
	})
}
