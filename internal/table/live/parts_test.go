package live

import (
	"reflect"
	"testing"

	"github.com/deltaskip/deltaskip/action"
)

func TestTrimmingKeepsPartitionValues(t *testing.T) {
	partitions := func() []map[string]*string {
		return []map[string]*string{
			nil,
			{},
			{"a": nil},
			{"a": new("")},
			{"a": new("1"), "b": nil},
			{"a": nil, "b": new("1")},
			{"a": new(`1","b"=`)},
			{"a": new("\xfe")},
			{"a": new("\xff")},
		}
	}
	trimmer := Trimmer{}
	want := partitions()
	for range 2 { // the second round gets the shared maps
		for i, values := range partitions() {
			add := &action.Add{PartitionValues: values}
			trimmer.Trim(add)
			if !reflect.DeepEqual(add.PartitionValues, want[i]) {
				t.Errorf("partition %d has become %v", i, add.PartitionValues)
			}
		}
	}
}
