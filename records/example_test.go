package records_test

import (
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/records"
)

func ExampleBatches() {
	type Order struct {
		OrderID int64
		Day     time.Time `delta:"day,date"`
		Cents   int64     `delta:"price,decimal(12,2),unscaled"`
		Note    *string
	}
	orders := []Order{{OrderID: 7, Day: time.Date(2026, 1, 31, 0, 0, 0, 0, time.UTC), Cents: 1999}}
	if err := records.WriteJSON(os.Stdout, records.Batches(orders, nil)); err != nil {
		log.Fatal(err)
	}
	// Output: {"order_id":7,"day":"2026-01-31","price":19.99,"note":null}
}

// Bad lines are set aside, and the others become structs.
func ExampleReadJSON() {
	type Reading struct {
		Sensor string
		Level  int8
	}
	columns, err := records.Schema[Reading]()
	if err != nil {
		log.Fatal(err)
	}
	lines := strings.NewReader(`{"sensor": "a", "level": 300}
{"sensor": "b", "level": 3}`)
	o := records.JSONOptions{OnBadLine: func(bad *records.LineError) error {
		fmt.Println(bad)
		return nil
	}}
	for reading, err := range records.Structs[Reading](records.ReadJSON(lines, columns, o)) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(reading)
	}
	// Output:
	// line 1, column level: "300" is out of the range of tinyint
	// {b 3}
}
