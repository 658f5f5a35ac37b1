package cloud

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/cloud/internal/objects"
)

// Tables open by the names that Spark prints. Nothing here sends a request.
func TestNamesAsSparkPrintsThem(t *testing.T) {
	for name, want := range map[string]string{
		"s3a://lake/a/b":           "s3://lake/a/b",
		"s3n://lake/a?region=x":    "s3://lake/a?region=x",
		"S3A://lake":               "s3://lake",
		"s3a://lake/a b%20c#d/p=1": "s3://lake/a%20b%2520c%23d/p=1",
		"abfss://raw@corp.dfs.core.windows.net/a/b": "azblob://raw/a/b?domain=blob.core.windows.net&s" +
			"torage_account=corp",
		"wasbs://raw@corp.blob.core.windows.net/a": "azblob://raw/a?domain=blob.core.windows.net&sto" +
			"rage_account=corp",
		"abfss://raw@corp.dfs.core.chinacloudapi.cn/a": "azblob://raw/a?domain=blob.core.chinacloudapi.c" +
			"n&storage_account=corp",
		"abfss://ws@onelake.dfs.fabric.microsoft.com/l/Tables/t": "azblob://ws/l/Tables/t?domain=blob.fabric.micro" +
			"soft.com&storage_account=onelake",
		"abfss://raw@corp.z3.dfs.storage.azure.net/a?protocol=http": "azblob://raw/a?domain=z3.blob.storage.azure.net" +
			"&protocol=http&storage_account=corp",
		"hdfs://nn:8020/a b": "hdfs://nn:8020/a%20b",
		"s3://lake/a%20b":    "s3://lake/a%20b",
	} {
		if u, err := objects.ParseTable(name); err != nil || u.String() != want {
			t.Errorf("%s: got %v, %v, want %s", name, u, err, want)
		}
	}
	for _, name := range []string{
		"abfss://corp.dfs.core.windows.net/a", "abfss://@corp.dfs.core.windows.net/a", "s3a://KEY:hidden@lake/a",
	} {
		if u, err := objects.ParseTable(name); !errors.Is(err, ErrURL) || strings.Contains(err.Error(), "hidden") {
			t.Errorf("%s: got %v, %v", name, u, err)
		}
	}
}

// Errors of Open name what is missing, and how to add it.
func TestMissingSettings(t *testing.T) {
	for name, value := range serverCredentials {
		t.Setenv(name, value)
	}
	t.Setenv("AWS_REGION", "")
	t.Setenv("AWS_CONFIG_FILE", filepath.Join(t.TempDir(), "none"))
	t.Setenv("AZURE_STORAGE_ACCOUNT", "")
	for table, want := range map[string]string{
		"s3://lake/t":                             "AWS_REGION",
		"s3://lake/t?endpoint=127.0.0.1:9000":     "http://",
		"azblob://raw/t":                          "storage_account=NAME",
		"abfss://raw@corp.dfs.core.windows.net/t": "AZURE_STORAGE_ACCOUNT=corp",
		"hdfs:///t":                               "host",
		"hdfs://nn/t?color=x":                     "unknown parameter",
		"hdfs://nn/t?namenodes=a:1,ftp://b":       "HOST:PORT",
	} {
		s, err := Open(t.Context(), table)
		if err == nil {
			s.Close()
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q in it", table, err, want)
		}
	}
}
