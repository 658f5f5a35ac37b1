package cloud

import (
	"bufio"
	"bytes"
	"crypto/md5"
	"crypto/rand"
	"encoding/base64"
	"encoding/binary"
	"encoding/xml"
	"fmt"
	"hash/crc32"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strconv"
	"strings"
	"sync"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
)

// A strictS3 answers writes as Amazon's API reference says, where emulators are lenient. It checks checksums, trailers,
// the sizes and the order of parts, and the headers for encryption. gofakes3 keeps the objects, and answers reads.
type strictS3 struct {
	objects http.Handler

	mu      sync.Mutex
	uploads map[string]*strictUpload // by id
}

type strictUpload struct {
	path   string
	header http.Header // of the request that started it
	parts  map[int][]byte
	etags  map[int]string // each write of a part gets a new one, as under KMS
}

func strictS3Server() (*url.URL, error) {
	s := &strictS3{objects: gofakes3.New(kmsObjects{s3mem.New()}).Server(), uploads: map[string]*strictUpload{}}
	return url.Parse(httptest.NewTLSServer(s).URL)
}

// An s3Error is an answer that refuses a request.
type s3Error struct {
	status int
	code   string
}

func (e *s3Error) write(w http.ResponseWriter) {
	w.WriteHeader(e.status)
	fmt.Fprintf(w, "<Error><Code>%s</Code><Message>refused by the test</Message></Error>", e.code)
}

const (
	encryptionHeader = "X-Amz-Server-Side-Encryption"
	kmsKeyHeader     = "X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id"
	crcHeader        = "X-Amz-Checksum-Crc32"
)

// ServeHTTP implements [http.Handler].
func (s *strictS3) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	writesObject := r.Method == http.MethodPut && strings.Count(r.URL.Path, "/") > 1
	if !writesObject && !q.Has("uploads") && !q.Has("uploadId") {
		s.passOn(w, r)
		return
	}
	body, refusal := checkedBody(r)
	if refusal == nil {
		refusal = s.write(w, r, body)
	}
	if refusal != nil {
		refusal.write(w)
	}
}

// passOn lets gofakes3 respond, which ignores If-Match in reads.
func (s *strictS3) passOn(w http.ResponseWriter, r *http.Request) {
	if demanded := r.Header.Get("If-Match"); demanded != "" {
		head := httptest.NewRecorder()
		s.objects.ServeHTTP(head, httptest.NewRequest(http.MethodHead, r.URL.EscapedPath(), nil))
		if head.Code == http.StatusOK && head.Header().Get("ETag") != demanded {
			(&s3Error{412, "PreconditionFailed"}).write(w)
			return
		}
	}
	s.objects.ServeHTTP(w, r)
}

// checkedBody returns the body without its framing, if it matches its checksums. A trailer becomes a header.
func checkedBody(r *http.Request) ([]byte, *s3Error) {
	body, err := io.ReadAll(r.Body)
	if err == nil && strings.Contains(r.Header.Get("Content-Encoding"), "aws-chunked") {
		body, err = unchunked(body, r.Header)
	}
	sum := md5.Sum(body)
	switch md5Given, crcGiven := r.Header.Get("Content-Md5"), r.Header.Get(crcHeader); {
	case err != nil:
		return nil, &s3Error{400, "IncompleteBody"}
	case r.ContentLength < 0:
		return nil, &s3Error{411, "MissingContentLength"}
	case md5Given != "" && md5Given != base64.StdEncoding.EncodeToString(sum[:]), crcGiven != "" &&
		crcGiven != crcOf(body):
		return nil, &s3Error{400, "BadDigest"}
	case r.Header.Get(kmsKeyHeader) != "" && !strings.HasPrefix(r.Header.Get(encryptionHeader), "aws:kms"):
		return nil, &s3Error{400, "InvalidArgument"}
	}
	return body, nil
}

func unchunked(framed []byte, header http.Header) ([]byte, error) {
	r, body := bufio.NewReader(bytes.NewReader(framed)), bytes.NewBuffer(make([]byte, 0, len(framed)))
	for size := int64(-1); size != 0; {
		if _, err := fmt.Fscanf(r, "%x\r\n", &size); err != nil {
			return nil, err
		}
		if _, err := io.CopyN(body, r, size); err != nil {
			return nil, err
		}
		if size > 0 {
			_, _ = r.Discard(len("\r\n")) // the next size is missing if this fails
		}
	}
	trailer, _ := r.ReadString('\n')
	name, value, _ := strings.Cut(strings.TrimSpace(trailer), ":")
	if !strings.EqualFold(name, header.Get("X-Amz-Trailer")) ||
		header.Get("X-Amz-Decoded-Content-Length") != strconv.Itoa(body.Len()) {
		return nil, io.ErrUnexpectedEOF
	}
	header.Set(name, value)
	return body.Bytes(), nil
}

func crcOf(data []byte) string {
	return base64.StdEncoding.EncodeToString(binary.BigEndian.AppendUint32(nil, crc32.ChecksumIEEE(data)))
}

func (s *strictS3) write(w http.ResponseWriter, r *http.Request, body []byte) *s3Error {
	s.mu.Lock()
	defer s.mu.Unlock()
	q := r.URL.Query()
	id := q.Get("uploadId")
	u := s.uploads[id]
	switch {
	case q.Has("uploads") && r.Method == http.MethodPost:
		id = rand.Text()
		s.uploads[id] = &strictUpload{r.URL.EscapedPath(), r.Header, map[int][]byte{}, map[int]string{}}
		fmt.Fprintf(w, "<InitiateMultipartUploadResult><UploadId>%s</UploadId></InitiateMultipartUploadResult>", id)
	case q.Has("uploads"):
		s.listUploads(w, q.Get("prefix"))
	case id == "":
		return s.store(w, r.URL.EscapedPath(), r.Header, r, body)
	case u == nil:
		return &s3Error{404, "NoSuchUpload"}
	case r.Method == http.MethodPut:
		return u.addPart(w, r, body)
	case r.Method == http.MethodGet:
		u.listParts(w)
	case r.Method == http.MethodDelete:
		delete(s.uploads, id)
		w.WriteHeader(http.StatusNoContent)
	default:
		whole, refusal := u.join(body)
		if refusal == nil {
			refusal = s.store(w, u.path, u.header, r, whole)
		}
		if refusal != nil {
			return refusal
		}
		delete(s.uploads, id)
		fmt.Fprint(w, "<CompleteMultipartUploadResult></CompleteMultipartUploadResult>")
	}
	return nil
}

func (s *strictS3) listUploads(w io.Writer, prefix string) {
	fmt.Fprint(w, "<ListMultipartUploadsResult>")
	for id, u := range s.uploads {
		if key := strings.TrimPrefix(parsed(u.path).Path, "/"+bucketName+"/"); strings.HasPrefix(key, prefix) {
			fmt.Fprintf(w, "<Upload><Key>%s</Key><UploadId>%s</UploadId></Upload>", key, id)
		}
	}
	fmt.Fprint(w, "</ListMultipartUploadsResult>")
}

// store creates an object with the metadata and encryption of header, on the condition of the request r.
func (s *strictS3) store(
	w http.ResponseWriter, path string, header http.Header, r *http.Request, data []byte,
) *s3Error {
	put := httptest.NewRequest(http.MethodPut, path, bytes.NewReader(data))
	put.Header.Set("Content-Length", strconv.Itoa(len(data)))
	put.Header.Set(encryptionHeader, "AES256") // the default of all buckets
	for name, values := range header {
		if strings.HasPrefix(name, "X-Amz-Meta-") || strings.HasPrefix(name, encryptionHeader) {
			put.Header[name] = values
		}
	}
	if condition := r.Header.Get("If-None-Match"); condition != "" {
		put.Header.Set("If-None-Match", condition)
	}
	put.Header.Set(writeHeader, rand.Text())
	answer := httptest.NewRecorder()
	s.objects.ServeHTTP(answer, put)
	if answer.Code != http.StatusOK {
		return &s3Error{answer.Code, strings.ReplaceAll(http.StatusText(answer.Code), " ", "")}
	}
	w.Header().Set("ETag", fmt.Sprintf(`"%x"`, put.Header.Get(writeHeader)))
	return nil
}

func (u *strictUpload) addPart(w http.ResponseWriter, r *http.Request, body []byte) *s3Error {
	number, _ := strconv.Atoi(r.URL.Query().Get("partNumber"))
	crc := r.Header.Get(crcHeader)
	switch {
	case number < 1 || number > 10_000, r.Header.Get(encryptionHeader) != "":
		return &s3Error{400, "InvalidArgument"}
	case u.header.Get("X-Amz-Checksum-Algorithm") != "" && crc == "":
		return &s3Error{400, "InvalidRequest"}
	case crc != "":
		w.Header().Set(crcHeader, crc) // also if the upload has no algorithm
	}
	u.parts[number] = body
	u.etags[number] = strconv.Quote(rand.Text())
	w.Header().Set("ETag", u.etags[number])
	return nil
}

func (u *strictUpload) listParts(w io.Writer) {
	fmt.Fprint(w, "<ListPartsResult>")
	for number, etag := range u.etags {
		fmt.Fprintf(w, "<Part><PartNumber>%d</PartNumber><ETag>%s</ETag></Part>", number, etag)
	}
	fmt.Fprint(w, "</ListPartsResult>")
}

// join returns the object that a list of parts describes.
func (u *strictUpload) join(list []byte) ([]byte, *s3Error) {
	var listed struct {
		Part []struct {
			PartNumber          int
			ETag, ChecksumCRC32 string
		}
	}
	if xml.Unmarshal(list, &listed) != nil || len(listed.Part) == 0 {
		return nil, &s3Error{400, "MalformedXML"}
	}
	var all [][]byte
	for i, p := range listed.Part {
		data, wantCRC := u.parts[p.PartNumber], ""
		if u.header.Get("X-Amz-Checksum-Algorithm") == "CRC32" {
			wantCRC = crcOf(data)
		}
		switch {
		case data == nil, p.ETag != u.etags[p.PartNumber], p.ChecksumCRC32 != wantCRC:
			return nil, &s3Error{400, "InvalidPart"}
		case p.PartNumber != i+1:
			return nil, &s3Error{400, "InvalidPartOrder"}
		case len(data) < 5<<20 && i < len(listed.Part)-1:
			return nil, &s3Error{400, "EntityTooSmall"}
		}
		all = append(all, data)
	}
	return bytes.Join(all, nil), nil
}
