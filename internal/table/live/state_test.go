package live

import (
	"log"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/conflict"
)

func TestATableWithoutAnObserverWarnsOfSpark(t *testing.T) {
	var said strings.Builder
	defer log.SetOutput(log.Writer()) // the default of slog writes there
	log.SetOutput(&said)
	seen := conflict.SparkSeen{Winner: conflict.WinnerInfo{Version: 5, Engine: "Apache-Spark/4.1.0"}}
	observer{&State{}}.Observe(t.Context(), seen)
	if !strings.Contains(said.String(), "WARN deltaskip: "+seen.String()) {
		t.Errorf("the log has %q", said.String())
	}
}
