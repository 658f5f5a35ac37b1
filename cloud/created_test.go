package cloud

import (
	"net/url"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/internal/store/storekind"
	"github.com/deltaskip/deltaskip/logstore"
)

// On S3, where Delta on Spark may overwrite commits, a listing tells a created file from one that has replaced it.
func TestCreatedFilesAreRecognized(t *testing.T) {
	eachServer(t, func(t *testing.T, s *server) {
		store := s.open(t, s.start(t))
		isS3 := strings.HasPrefix(s.table(&url.URL{}, "t"), "s3:")
		if got := storekind.SparkOverwrites(store); got != isS3 {
			t.Errorf("Spark overwrites commits: %t", got)
		}
		created, err := logstore.CreateEntry(t.Context(), store, "log/a", []byte("mine"))
		if err != nil || isS3 != (created.ETag != "") {
			t.Fatal(created, err)
		}
		tag := func() (tag string) {
			for e, err := range store.List(t.Context(), "log", "") {
				if tag = e.ETag; err != nil {
					t.Fatal(err)
				}
			}
			return tag
		}
		if isS3 && tag() != created.ETag {
			t.Errorf("created with ETag %s, listed with %s", created.ETag, tag())
		}
		if err := store.Put(t.Context(), "log/a", []byte("them")); err != nil || tag() == created.ETag {
			t.Errorf("%v, ETag %s", err, tag())
		}
	})
}
