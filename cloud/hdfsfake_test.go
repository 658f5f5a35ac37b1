package cloud

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// A fakeHDFS implements the part of WebHDFS that the store uses, with the answers of Hadoop 3.4. It is the active name
// node and the only data node. Folders exist while they have files.
type fakeHDFS struct {
	mu     sync.Mutex
	files  map[string]*fakeFile
	lastID int64
}

type fakeFile struct {
	id   int64
	data []byte
	time time.Time
}

// standby is the address of a name node that refuses all requests because it isn't the active one.
var standby string

func hdfsServer() (*url.URL, error) {
	idle := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		refuse(w, http.StatusForbidden, "StandbyException",
			"Operation category READ is not supported in state standby.")
	}))
	standby = strings.TrimPrefix(idle.URL, "http://")
	return url.Parse(httptest.NewServer(&fakeHDFS{files: map[string]*fakeFile{}}).URL)
}

func hdfsTable(base *url.URL, folder string) string {
	return "hdfs://127.0.0.1:8020/" + folder + "?namenodes=" + standby + "," + base.Host
}

func refuse(w http.ResponseWriter, status int, exception, message string) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(map[string]any{
		"RemoteException": map[string]string{"exception": exception, "message": message},
	})
}

func answer(w http.ResponseWriter, v any) { _ = json.NewEncoder(w).Encode(v) }

// ServeHTTP implements [http.Handler].
func (h *fakeHDFS) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	path, ok := strings.CutPrefix(r.URL.Path, "/webhdfs/v1")
	if !ok {
		http.NotFound(w, r)
		return
	}
	q := r.URL.Query()
	op := q.Get("op")
	if (op == "OPEN" || op == "CREATE") && !q.Has("datanode") {
		q.Set("datanode", "true")
		w.Header().Set("Location",
			(&url.URL{
				Scheme: "http", Host: cmp.Or(r.Header.Get("X-Forwarded-Host"), r.Host), Path: r.URL.Path,
				RawQuery: q.Encode(),
			}).String())
		w.WriteHeader(http.StatusTemporaryRedirect)
		return
	}
	data, err := io.ReadAll(r.Body)
	if err != nil {
		return // nothing is created
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	file := h.files[path]
	switch r.Method + " " + op {
	case "GET LISTSTATUS_BATCH":
		h.list(w, strings.TrimSuffix(path, "/")+"/", q.Get("startafter"))
	case "GET GETFILESTATUS":
		if file == nil {
			refuse(w, http.StatusNotFound, "FileNotFoundException", "File does not exist: "+path)
			return
		}
		answer(w, map[string]any{"FileStatus": file.status("")})
	case "GET OPEN":
		h.open(w, strings.TrimPrefix(path, "/.reserved/.inodes/"), q)
	case "PUT CREATE":
		if file != nil {
			refuse(w, http.StatusForbidden, "FileAlreadyExistsException", path+" already exists")
			return
		}
		h.lastID++
		h.files[path] = &fakeFile{h.lastID, data, time.Now()}
		w.WriteHeader(http.StatusCreated)
	case "PUT RENAME":
		h.rename(w, path, q.Get("destination"), q.Get("renameoptions") == "OVERWRITE")
	case "DELETE DELETE":
		delete(h.files, path)
		answer(w, map[string]bool{"boolean": file != nil})
	default:
		refuse(w, http.StatusBadRequest, "IllegalArgumentException", "op="+op)
	}
}

type fileStatus struct {
	PathSuffix       string `json:"pathSuffix"`
	Type             string `json:"type"`
	Length           int64  `json:"length"`
	ModificationTime int64  `json:"modificationTime"`
	FileID           int64  `json:"fileId"`
}

// compareSigned compares names by Java's bytes, which are signed.
func compareSigned(a, b string) int {
	return slices.CompareFunc([]byte(a), []byte(b), func(x, y byte) int { return cmp.Compare(int8(x), int8(y)) })
}

func (f *fakeFile) status(name string) fileStatus {
	return fileStatus{
		PathSuffix: name, Type: "FILE", Length: int64(len(f.data)), ModificationTime: f.time.UnixMilli(), FileID: f.id,
	}
}

func (h *fakeHDFS) rename(w http.ResponseWriter, from, to string, overwrite bool) {
	switch file := h.files[from]; {
	case file == nil:
		refuse(w, http.StatusNotFound, "FileNotFoundException", "rename source "+from+" is not found.")
	case h.files[to] != nil && !overwrite:
		refuse(w, http.StatusForbidden, "FileAlreadyExistsException", "rename destination "+to+" already exists")
	default:
		delete(h.files, from)
		h.files[to] = file
	}
}

func (h *fakeHDFS) open(w http.ResponseWriter, id string, q url.Values) {
	for _, f := range h.files {
		if strconv.FormatInt(f.id, 10) != id {
			continue
		}
		offset, _ := strconv.Atoi(q.Get("offset"))
		data := f.data[min(offset, len(f.data)):]
		if n, err := strconv.Atoi(q.Get("length")); err == nil {
			data = data[:min(n, len(data))]
		}
		_, _ = w.Write(data)
		return
	}
	refuse(w, http.StatusNotFound, "FileNotFoundException", "File for given inode path does not exist: "+id)
}

// list answers with at most 3 entries, so that most listings take several requests.
func (h *fakeHDFS) list(w http.ResponseWriter, prefix, after string) {
	inside := map[string]fileStatus{}
	for path, f := range h.files {
		if name, ok := strings.CutPrefix(path, prefix); ok {
			name, _, deeper := strings.Cut(name, "/")
			inside[name] = f.status(name)
			if deeper {
				inside[name] = fileStatus{PathSuffix: name, Type: "DIRECTORY"}
			}
		}
	}
	if len(inside) == 0 {
		refuse(w, http.StatusNotFound, "FileNotFoundException", fmt.Sprintf("File %s does not exist.", prefix))
		return
	}
	page := []fileStatus{}
	remaining := 0
	names := make([]string, 0, len(inside))
	for name := range inside {
		names = append(names, name)
	}
	slices.SortFunc(names, compareSigned)
	for _, name := range names {
		switch {
		case compareSigned(name, after) <= 0:
		case len(page) < 3:
			page = append(page, inside[name])
		default:
			remaining++
		}
	}
	answer(w, map[string]any{"DirectoryListing": map[string]any{
		"partialListing":   map[string]any{"FileStatuses": map[string]any{"FileStatus": page}},
		"remainingEntries": remaining,
	}})
}
