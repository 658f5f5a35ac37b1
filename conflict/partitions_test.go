package conflict

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
)

// TestPartitionFilters compares mode Off with the results of Delta's own partition filter, for predicates over
// partitions of each type. See testdata/README.md.
func TestPartitionFilters(t *testing.T) {
	f, err := os.Open("testdata/partition_filters.json")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for d := json.NewDecoder(f); ; {
		var recorded struct {
			Type       string
			Partitions [][2]*string // the values of p and q of a winner's file
			Filters    []struct {
				SQL      string
				Verdicts string // a letter for each partition: 1 if the file counts, 0 if not, E if evaluating fails
			}
		}
		if err := d.Decode(&recorded); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			t.Fatal(err)
		}
		t.Run(recorded.Type, func(t *testing.T) {
			column := func(name, typ string) string {
				return fmt.Sprintf(`{"name":%q,"type":%q,"nullable":true,"metadata":{}}`, name, typ)
			}
			m := parse(t,
				metadataLine(`{"type":"struct","fields":[`+column("id", "long")+`,`+column("p", recorded.Type)+`,`+
					column("q", "string")+`]}`))[0].(*action.Metadata)
			m.PartitionColumns = []string{"p", "q"}
			for i, values := range recorded.Partitions {
				add := &action.Add{
					Path: "w", PartitionValues: map[string]*string{"p": values[0], "q": values[1]}, DataChange: true,
				}
				c := checker(t, logOf(t, 2, []string{string(action.Append(nil, add))}),
					Options{PartitionZone: time.UTC})
				for _, filter := range allcases.Sample(4, recorded.Filters) {
					txn := race{loser: []string{remove("f")}, reads: where(filter.SQL)}.transaction(t)
					txn.Metadata, txn.Env.Zone = m, time.UTC
					got, err := c.Check(context.Background(), txn, Newest)
					if err != nil {
						t.Errorf("%s: %v", filter.SQL, err)
					} else if want := filter.Verdicts[i] != '0'; (got.Outcome == Conflicting) != want {
						p, _ := json.Marshal(values)
						t.Errorf("%s on %s: %s, Delta's verdict is %c", filter.SQL, p, got.Outcome, filter.Verdicts[i])
					}
				}
			}
		})
	}
}

// where returns a function that makes a transaction read by predicates.
func where(sql ...string) func(*Transaction) {
	return func(t *Transaction) {
		for _, s := range sql {
			t.Reads = append(t.Reads, Read{SQL: s})
		}
	}
}
