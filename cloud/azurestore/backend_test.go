package azurestore

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"

	"github.com/deltaskip/deltaskip/cloud/internal/objects"
)

func TestOneListingProvesStartFromForTheStore(t *testing.T) {
	const prefix = "Sales/_delta_log/" // it sorts before _last_checkpoint
	names := []string{"001.json", "002.json", "_last_checkpoint"}
	for _, relative := range []bool{false, true} {
		var whole atomic.Int64
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			start := r.URL.Query().Get("startFrom")
			if start == "" {
				whole.Add(1)
			} else if relative {
				start = prefix + start
			}
			fmt.Fprint(w, "<EnumerationResults><Blobs>")
			for _, name := range names {
				if prefix+name >= start {
					fmt.Fprintf(w, "<Blob><Name>%s</Name></Blob>", prefix+name)
				}
			}
			fmt.Fprint(w, "</Blobs></EnumerationResults>")
		}))
		defer server.Close()
		client, err := container.NewClientWithNoCredential(server.URL+"/account/lake", nil)
		if err != nil {
			t.Fatal(err)
		}
		b := &backend{container: client}
		for _, tt := range []struct{ after, want string }{{"002", "002.json"}, {"003", "_last_checkpoint"}} {
			page, err := b.List(t.Context(), objects.Query{Prefix: prefix, StartAfter: prefix + tt.after})
			var listed []string
			for _, e := range page.Files {
				listed = append(listed, e.Name)
			}
			if err != nil || !slices.Contains(listed, prefix+tt.want) {
				t.Errorf("relative=%t: listed %v after %s: %v", relative, listed, tt.after, err)
			}
		}
		if !relative && whole.Load() != 0 {
			t.Errorf("the whole log was listed %d times", whole.Load())
		}
	}
}
