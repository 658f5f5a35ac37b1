package hdfsstore

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"

	"github.com/deltaskip/deltaskip/cloud/internal/objects"
	"github.com/deltaskip/deltaskip/logstore"
)

// A webHDFS sends requests by Hadoop's WebHDFS protocol. The active name node answers all requests about names, and
// redirects those that transfer data to a data node.
type webHDFS struct {
	client    *http.Client
	nameNodes []string     // such as http://host:9870
	active    atomic.Int64 // index of the name node that answered last
	user      string
	token     func(context.Context) (string, error) // returns the delegation token, or an empty string
}

// A remoteError is an exception of a name node or data node.
type remoteError struct {
	status    int
	Exception string `json:"exception"`
	Message   string `json:"message"`
}

func (e *remoteError) Error() string {
	first, _, _ := strings.Cut(e.Message, "\n") // the rest is a stack trace
	return e.Exception + ": " + first
}

// exception returns the name of the Java exception that the server reported, or an empty string.
func exception(err error) string {
	if e, ok := errors.AsType[*remoteError](err); ok {
		return e.Exception
	}
	return ""
}

// hdfsError converts an error to the errors of package logstore.
func hdfsError(err error) error {
	switch exception(err) {
	case "":
		return err
	case "FileNotFoundException":
		return fmt.Errorf("%w: %w", logstore.ErrNotFound, err)
	case "StandbyException", "RetriableException", "SafeModeException", "IOException":
		return fmt.Errorf("%w: %w", objects.ErrLater, err)
	case "AccessControlException":
		return fmt.Errorf("%w: %w", logstore.ErrDenied, err)
	case "InvalidToken":
		return fmt.Errorf(
			"%w: the delegation token has expired or is invalid: renew it, or write a new one to the file "+
				"that WEBHDFS_DELEGATION_TOKEN_FILE names: %w", logstore.ErrDenied, err)
	case "SecurityException", "AuthenticationException":
		return fmt.Errorf("%w: set HADOOP_USER_NAME or, with Kerberos, WEBHDFS_DELEGATION_TOKEN: %w",
			logstore.ErrDenied, err)
	}
	return err
}

// call sends a request about names and decodes the response into out, unless that is nil. It asks one name node after
// the other until one is active. Errors of requests that got no response match objects.ErrLater.
func (h *webHDFS) call(ctx context.Context, method, path, op string, params url.Values, out any) error {
	r, err := h.ask(ctx, method, path, op, params)
	if err != nil {
		return err
	}
	defer r.Body.Close()
	if out == nil {
		_, err = io.Copy(io.Discard, r.Body)
	} else {
		err = json.NewDecoder(r.Body).Decode(out)
	}
	if err != nil {
		return fmt.Errorf("%w: response to %s: %w", objects.ErrLater, op, err)
	}
	return nil
}

// ask sends a request to the active name node. The response is a success or a redirection.
func (h *webHDFS) ask(ctx context.Context, method, path, op string, params url.Values) (*http.Response, error) {
	query := url.Values{"op": {op}}
	maps.Copy(query, params)
	switch token, err := h.token(ctx); {
	case err != nil:
		return nil, fmt.Errorf("no delegation token: %w", err)
	case token != "":
		query.Set("delegation", token)
	case h.user != "":
		query.Set("user.name", h.user)
	}
	first := h.active.Load()
	var errs []error
	for i := range int64(len(h.nameNodes)) {
		n := (first + i) % int64(len(h.nameNodes))
		r, err := h.send(ctx, method, h.nameNodes[n]+"/webhdfs/v1"+escapePath(path)+"?"+query.Encode(), nil)
		if err == nil {
			h.active.Store(n)
			return r, nil
		}
		err = fmt.Errorf("name node %s: %w", h.nameNodes[n], err)
		if exception(err) != "StandbyException" && !errors.Is(err, objects.ErrLater) {
			return nil, hdfsError(err)
		}
		errs = append(errs, hdfsError(err))
	}
	return nil, errors.Join(errs...)
}

// transfer sends a request whose data goes to or comes from a data node. The caller closes the body of the response.
func (h *webHDFS) transfer(
	ctx context.Context, method, path, op string, params url.Values, body io.Reader,
) (*http.Response, error) {
	r, err := h.ask(ctx, method, path, op, params)
	if err != nil {
		return nil, err
	}
	location := r.Header.Get("Location")
	if location == "" {
		return r, nil // an empty file, which needs no data node
	}
	r.Body.Close()
	r, err = h.send(ctx, method, location, body)
	return r, hdfsError(err)
}

// send sends one request. Its errors match objects.ErrLater if there is no valid response.
func (h *webHDFS) send(ctx context.Context, method, address string, body io.Reader) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, method, address, body)
	if err != nil {
		return nil, errors.New("invalid address of a node") // the full error contains the token
	}
	if sized, ok := body.(*io.SectionReader); ok {
		request.ContentLength = sized.Size()
		if sized.Size() == 0 {
			request.Body = http.NoBody
		}
	}
	if body != nil {
		request.Header.Set("Content-Type", "application/octet-stream")
	}
	r, err := h.client.Do(request)
	if err != nil {
		if withURL, ok := errors.AsType[*url.Error](err); ok { // its text has the whole URL, with the token
			err = withURL.Err
		}
		if ctx.Err() != nil {
			return nil, err
		}
		return nil, fmt.Errorf("%w: %w", objects.ErrLater, err)
	}
	if r.StatusCode < 300 || r.StatusCode == http.StatusTemporaryRedirect {
		return r, nil
	}
	defer r.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(r.Body, 64<<10))
	var answer struct{ RemoteException *remoteError }
	if json.Unmarshal(text, &answer) == nil && answer.RemoteException != nil {
		answer.RemoteException.status = r.StatusCode
		return nil, answer.RemoteException
	}
	switch {
	case r.StatusCode == http.StatusUnauthorized:
		return nil, errors.New(
			"the cluster uses Kerberos: get a delegation token, such as by curl --negotiate -u : " +
				"'http://NAMENODE/webhdfs/v1/?op=GETDELEGATIONTOKEN', and set WEBHDFS_DELEGATION_TOKEN")
	case r.StatusCode == http.StatusTooManyRequests, r.StatusCode >= 500:
		return nil, fmt.Errorf("%w: %s", objects.ErrLater, r.Status)
	}
	return nil, fmt.Errorf("%s without an exception: the server doesn't speak WebHDFS at this address", r.Status)
}

// escapePath escapes all characters of a path that have a meaning in a URL or to Hadoop's server, which also interprets
// ";" and "+".
func escapePath(path string) string {
	const hex = "0123456789ABCDEF"
	var out bytes.Buffer
	for i := range len(path) {
		switch c := path[i]; {
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9', strings.IndexByte("/-_.~=", c) >= 0:
			out.WriteByte(c)
		default:
			out.Write([]byte{'%', hex[c>>4], hex[c&15]})
		}
	}
	return out.String()
}
