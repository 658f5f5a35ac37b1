package leaf

import "testing"

func TestOldDeltaRSIsRecognized(t *testing.T) {
	tests := []struct {
		writer, library, firstColumn string
		old                          bool
	}{
		{"deltalake 0.18.2", "parquet-rs version 52.0.0", "metaData", true},
		{"deltalake 0.25.5", "parquet-rs version 54.2.1", "metaData", true},
		{"the crate 0.26.2", "parquet-rs version 55.0.0", "metaData", true},
		{"deltalake 1.0.0", "parquet-rs version 55.0.0", "add", false},
		{"deltalake 1.7.0", "parquet-rs version 59.3.3", "add", false},
		{"Spark", "parquet-mr version 1.13.1", "txn", false},
	}
	for _, tt := range tests {
		f := File{CreatedBy: tt.library, Root: &Node{Children: []*Node{{Name: tt.firstColumn}}}}
		if f.IsOldDeltaRSCheckpoint() != tt.old {
			t.Errorf("%s: want %t", tt.writer, tt.old)
		}
	}
}
