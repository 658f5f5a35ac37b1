package cloud

import (
	"fmt"
	"testing"

	"github.com/johannesboyne/gofakes3"

	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/logstore"
)

// writeHeader has a random value for each write of a [strictS3].
const writeHeader = "X-Amz-Meta-Write"

// kmsObjects derives the ETag of an object from its write, and not from its contents, as S3 does under KMS.
type kmsObjects struct{ gofakes3.Backend }

func withETagOfWrite(o *gofakes3.Object, err error) (*gofakes3.Object, error) {
	if err == nil {
		o.Hash = []byte(o.Metadata[writeHeader])
	}
	return o, err
}

func (k kmsObjects) HeadObject(bucket, key string) (*gofakes3.Object, error) {
	return withETagOfWrite(k.Backend.HeadObject(bucket, key))
}

func (k kmsObjects) GetObject(bucket, key string, r *gofakes3.ObjectRangeRequest) (*gofakes3.Object, error) {
	return withETagOfWrite(k.Backend.GetObject(bucket, key, r))
}

func (k kmsObjects) ListBucket(
	bucket string, prefix *gofakes3.Prefix, page gofakes3.ListBucketPage,
) (*gofakes3.ObjectList, error) {
	list, err := k.Backend.ListBucket(bucket, prefix, page)
	if err != nil {
		return nil, err
	}
	for _, listed := range list.Contents {
		if o, err := k.HeadObject(bucket, listed.Key); err == nil { // otherwise it was deleted meanwhile
			listed.ETag = fmt.Sprintf(`"%x"`, o.Hash)
		}
	}
	return list, nil
}

func TestReaderSurvivesANewETag(t *testing.T) {
	const name, contents = "part-5a7c1f0e-3b1d-4c55-9a52-0d6e8f7b2c11.parquet", "contents"
	credentials(t)
	s := serverNamed(t, "S3, strict")
	store := s.open(t, s.start(t))
	first, err := logstore.CreateEntry(t.Context(), store, name, []byte(contents))
	if err != nil {
		t.Fatal(err)
	}
	if err := store.Put(t.Context(), name, []byte(contents)); err != nil {
		t.Fatal(err)
	}
	read := func(store logstore.Store) (string, error) {
		f, err := logstore.Reopen(t.Context(), store, first)
		if err != nil {
			return "", err
		}
		defer f.Close()
		p := make([]byte, len(contents))
		_, err = f.ReadAt(p, 0)
		return string(p), err
	}
	if _, err := read(store); err == nil {
		t.Error("the server accepts the old ETag")
	}
	if got, err := read(hedge.Store(store)); err != nil || got != contents {
		t.Errorf("%q, %v", got, err)
	}
}
