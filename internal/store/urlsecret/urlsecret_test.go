package urlsecret

import (
	"errors"
	"strings"
	"testing"
)

var withSecrets = []string{
	"s3://key:SECRET@lake/t", "s3a://key:12/SECRET@lake/t", "s3a://key:/SECRET@lake", "S3N://key:a?b#SECRET@lake",
	"s3:/key:SECRET@lake/t", "s3://:SECRET@lake", "hdfs://user:SECRET@node:8020/t", "hdfs://user:1SECRET%zz@node/t",
	"https://user:a@SECRET@host", "https://user:a/SECRET@host", "https://user:/SECRET@host", "https://SECRET@host/t",
	"s3://lake/t?endpoint=http://user:SECRET@host", "s3://lake/t?endpoint=http%3A%2F%2Fuser%3ASECRET%40host",
	"hdfs://service/t?namenodes=user:SECRET@node:9870",
	"azblob://lake/t?sig=SECRET", "abfss://lake@account.dfs.core.windows.net/t?sv=1&SIG=SECRET&se=2",
	"azblob://lake/t?sv=1&amp;sig=SECRET", "azblob://lake/my table?sig=SECRET",
	"azblob://lake/t?sas_token=sv=1&x=SECRET",
	"https://lake.s3.amazonaws.com/a?X-Amz-Security-Token=SECRET&X-Amz-Signature=SECRET",
	"gs://lake/t?X-Goog-Signature=SECRET", "s3://lake/t?region=a&aws_secret_access_key=SECRET",
	"webhdfs://node/t?delegation=SECRET",
	"s3://lake/t?endpoint=http://host:9000&lock_endpoint=http://user:SECRET@host&profile=a",
	"s3://lake/t?endpoint=http://host:9000&token=SECRET", "s3://key:SECRET@lake/t?endpoint=http://host:1&profile=a@b",
	"s3://lake/t?endpoint=http://user:a&b=SECRET@host", "s3://lake/t?endpoint=https://SECRET@host&profile=a",
}

func TestSecretsAreRefusedAndHidden(t *testing.T) {
	for _, url := range withSecrets {
		if err := Check(url); !errors.Is(err, Err) {
			t.Errorf("%s passes", url)
		}
		if hidden := Hide("open " + url + " failed"); strings.Contains(hidden, "SECRET") ||
			!strings.HasSuffix(hidden, " failed") {
			t.Errorf("%s becomes %s", url, hidden)
		}
	}
}

func TestPasswordsWithAnyCharacterAreRefused(t *testing.T) {
	for _, url := range []string{
		"hdfs://user:two words@node/t", `hdfs://user:"a@node/t`, "hdfs://user:1,a@node/t", "hdfs://user:1&a=b@node/t",
		"s3://lake/t?endpoint=http://user:1&a@host",
	} {
		if err := Check(url); !errors.Is(err, Err) {
			t.Errorf("%s passes", url)
		}
	}
}

func TestOtherURLsStay(t *testing.T) {
	for _, url := range []string{
		"abfss://lake@account.dfs.core.windows.net/a:b@c", "hdfs://node:8020/users/a@b", "hdfs://node:8020?user=a@B",
		"http://[::1]:9000/a@b", "s3://lake/12:30@x", "s3://lake/key=1/token=2", "s3://lake/a&key=1",
		"s3://lake/t?endpoint=http://127.0.0.1:9000&kmskeyid=arn:aws:kms:a:1:key/2&profile=a@b",
		"s3://lake/t?endpoint=http%3A%2F%2Fhost%3A9000&profile=a%40b", "hdfs://s/t?namenodes=a:1,b:2&user=c@D",
		"s3://lake/t?endpoint=http://host:9000&profile=a@b", "s3://lake/t?endpoint=https://host&profile=a@b",
		"s3://lake/t?endpoint=http://[::1]:9000&lock_endpoint=http://host:8000&region=a&profile=a@b",
		"s3://lake/t?endpoint=https://host&kmskeyid=arn:aws:kms:a:1:key/2&profile=a@b",
		"file:///C:/Users/a@b", "file://C:/Users/a@b", "/data/a:b@c", "uc://main.sales.orders",
	} {
		if err := Check(url); err != nil || Hide(url) != url {
			t.Errorf("%s: %v, %s", url, err, Hide(url))
		}
	}
	const message = `Get "http://host:80": refused, see s3://lake: write to a@b`
	if hidden := Hide(message); hidden != message {
		t.Errorf("the message becomes %s", hidden)
	}
}

func FuzzHide(f *testing.F) {
	for _, url := range withSecrets {
		f.Add(url)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if hidden := Hide(text); hidden != text && Check(text) == nil {
			t.Errorf("%q passes, but becomes %q", text, hidden)
		}
	})
}
