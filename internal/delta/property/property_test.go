package property

import (
	"strings"
	"testing"
)

func TestValues(t *testing.T) {
	for _, c := range []struct{ key, valid, invalid string }{
		{AppendOnly, "true|FALSE|True", "yes|1|| true"},
		{"delta.checkpointInterval", "1|+7|100", "0|ten|1.5|2147483648| 5"},
		{"delta.dataSkippingNumIndexedCols", "-1|0", "-2|all"},
		{"delta.logRetentionDuration", "interval 0 days|1 WEEK 2 hours", "168h|30d|a week|interval -5 days|1 month|"},
		{"delta.checkpointPolicy", "classic|v2", "V2|v3"},
		{"delta.isolationLevel", "serializable|WriteSerializable", "SnapshotIsolation|strict"},
		{"delta.universalFormat.enabledFormats", "|iceberg|hudi,iceberg", "iceberg,iceberg|delta"},
		{"delta.targetFileSize", "1024|100MB|1g", "large|-1"},
	} {
		for value := range strings.SplitSeq(c.valid, "|") {
			if err := CheckValue(c.key, value); err != nil {
				t.Error(err)
			}
		}
		for value := range strings.SplitSeq(c.invalid, "|") {
			if CheckValue(c.key, value) == nil {
				t.Errorf("%s accepts %q", c.key, value)
			}
		}
	}
}

func TestKeys(t *testing.T) {
	for key, want := range map[string]string{
		"owner": "", AppendOnly: "", "Delta.Constraints.positive": "",
		"delta.appendonly":           "did you mean delta.appendOnly?",
		"delta.enableDeletionVector": "did you mean delta.enableDeletionVectors?",
		"delta.changeDataFeed":       "did you mean delta.enableChangeDataFeed?",
		"delta.logRetention":         "did you mean delta.logRetentionDuration?",
		"delta.constraint.positive":  "did you mean delta.constraints.positive?",
		"delta.autoVacuum":           "did you mean deltaskip.autoVacuum?",
		"delta.owner":                "keys of your own",
	} {
		if err := CheckKey(key); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", key, err, want)
		}
	}
}

func FuzzNormalize(f *testing.F) {
	f.Add("DELTA.APPENDONLY", "TRUE")
	f.Add("Delta.Constraints.x", "x > 0")
	f.Fuzz(func(t *testing.T, key, value string) {
		k, v := Normalize(key, value)
		if again, same := Normalize(k, v); again != k || same != v {
			t.Errorf("%q=%q became %q=%q, and then %q=%q", key, value, k, v, again, same)
		}
		if CheckOwn(key, value) == nil && CheckOwn(k, v) != nil {
			t.Errorf("the valid property %q=%q became %q=%q", key, value, k, v)
		}
		if CheckKey(key) == nil && CheckKey(k) != nil {
			t.Errorf("the valid key %q became %q", key, k)
		}
	})
}

func TestOnlyValidValuesTurnCompactionOn(t *testing.T) {
	for value, want := range map[string]bool{
		"true": true, "AUTO": true, "legacy": true,
		"": false, "False": false, "yes": false,
	} {
		if got := Compacts(map[string]string{"delta.autoOptimize.autoCompact": value}); got != want {
			t.Errorf("%q: got %t, want %t", value, got, want)
		}
	}
}
