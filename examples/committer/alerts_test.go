package main

import (
	"log"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

func TestAlertsNameTheTable(t *testing.T) {
	var logged strings.Builder
	defer log.SetOutput(log.Writer())
	log.SetOutput(&logged)
	synctest.Test(t, func(t *testing.T) {
		store := storetest.Faulty(&storetest.Mem{}, func(c storetest.Call) storetest.Fault {
			if strings.Contains(c.Name, ".checkpoint.") {
				return storetest.Fail(logstore.ErrDenied)
			}
			return nil
		})
		o := definition.Options{Name: "orders", Properties: map[string]string{"delta.checkpointInterval": "1"}}
		_, err := definition.Create(t.Context(), deltalog.Open(store, deltalog.Options{}), schema, o)
		check(t, err)
		start(t, store, 1)
	})
	if !strings.Contains(logged.String(), "ERROR maintenance") || !strings.Contains(logged.String(), "(table orders)") {
		t.Errorf("the failed checkpoint is missing in: %s", &logged)
	}
	for line := range strings.Lines(logged.String()) {
		if !strings.Contains(line, "table=orders") {
			t.Errorf("no table in: %s", line)
		}
	}
}
