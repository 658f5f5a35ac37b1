package locktable

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb/types"

	"github.com/deltaskip/deltaskip/cloud/internal/awserr"
	"github.com/deltaskip/deltaskip/cloud/internal/objects"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
)

// An Entry is the lock table's entry for one commit. Whichever writer creates it has committed the version.
type Entry struct {
	Version  int64
	Temp     string // file with the whole commit, relative to the log's folder
	Complete bool   // the commit is in the log
}

// Attributes of an entry.
const (
	lockTablePath  = "tablePath"
	lockFileName   = "fileName"
	lockTempPath   = "tempPath"
	lockComplete   = "complete"   // "true" or "false", as text
	lockExpireTime = "expireTime" // seconds since 1970; complete entries only
)

// lockKept is how long an entry stays after it is complete, if DynamoDB deletes expired items.
const lockKept = 24 * time.Hour

// Entries sends the requests for the entries of one Delta table.
type Entries struct {
	Client *dynamodb.Client
	Table  string // in DynamoDB
	Path   string // the Delta table's URL
}

func text(s string) types.AttributeValue { return &types.AttributeValueMemberS{Value: s} }

// CommitVersion returns the version of the commit that a file holds. It returns false if the file isn't a commit.
func CommitVersion(name string) (int64, bool) {
	digits := strings.TrimSuffix(strings.TrimPrefix(name, deltalog.Dir+"/"), ".json")
	version, err := strconv.ParseInt(digits, 10, 64)
	return version, err == nil && name == deltalog.CommitName(version)
}

// FileOf returns the name of a version's commit in the log's folder.
func FileOf(version int64) string { return deltalog.CommitName(version)[len(deltalog.Dir)+1:] }

// Key returns the key of a version's entry.
func (t *Entries) Key(version int64) map[string]types.AttributeValue {
	return map[string]types.AttributeValue{lockTablePath: text(t.Path), lockFileName: text(FileOf(version))}
}

// Parse reads an entry. It returns nil if there is none.
func (t *Entries) Parse(item map[string]types.AttributeValue) (*Entry, error) {
	if len(item) == 0 {
		return nil, nil
	}
	field := func(name string) string {
		if s, ok := item[name].(*types.AttributeValueMemberS); ok {
			return s.Value
		}
		return ""
	}
	version, ok := CommitVersion(deltalog.Dir + "/" + field(lockFileName))
	l := &Entry{Version: version, Temp: field(lockTempPath), Complete: field(lockComplete) == "true"}
	if !ok || l.Temp == "" || !l.Complete && field(lockComplete) != "false" {
		return nil,
			fmt.Errorf("cloud: lock table %s has an invalid entry for %s: file %q, temporary file %q, complete %q",
				t.Table, t.Path, field(lockFileName), l.Temp, field(lockComplete))
	}
	return l, nil
}

// errThrottled reports that DynamoDB has refused a request for lack of capacity.
var errThrottled = errors.New("requests are throttled: switch the table to on-demand capacity")

// failed converts the error of a request. The result matches objects.ErrLater if the request may succeed later.
func (t *Entries) failed(err error) error {
	code := awserr.Code(err)
	_, throttled := retry.DefaultThrottleErrorCodes[code]
	switch {
	case throttled, awserr.Status(err) == http.StatusTooManyRequests:
		err = fmt.Errorf("%w: %w: %w", objects.ErrLater, errThrottled, err)
	case code == "AccessDeniedException", code == "ExpiredTokenException", code == "UnrecognizedClientException":
		err = fmt.Errorf("%w: %w", logstore.ErrDenied, err)
	case retry.IsErrorRetryables(retry.DefaultRetryables).IsErrorRetryable(err).Bool(),
		errors.Is(err, io.ErrUnexpectedEOF):
		err = fmt.Errorf("%w: %w", objects.ErrLater, err)
	}
	return fmt.Errorf("cloud: lock table %s: %w", t.Table, err)
}

// get returns the entry of a version, or nil.
func (t *Entries) get(ctx context.Context, version int64) (*Entry, error) {
	got, err := t.Client.GetItem(ctx, &dynamodb.GetItemInput{
		TableName: &t.Table, Key: t.Key(version), ConsistentRead: aws.Bool(true),
	})
	if err != nil {
		return nil, t.failed(err)
	}
	return t.Parse(got.Item)
}

// newest returns the entry of the newest version that has one, or nil.
func (t *Entries) newest(ctx context.Context) (*Entry, error) {
	got, err := t.Client.Query(ctx, &dynamodb.QueryInput{
		TableName: &t.Table, ConsistentRead: aws.Bool(true), ScanIndexForward: aws.Bool(false), Limit: aws.Int32(1),
		KeyConditionExpression:    aws.String("#path = :path"),
		ExpressionAttributeNames:  map[string]string{"#path": lockTablePath},
		ExpressionAttributeValues: map[string]types.AttributeValue{":path": text(t.Path)},
	})
	if err != nil {
		return nil, t.failed(err)
	}
	if len(got.Items) == 0 {
		return nil, nil
	}
	return t.Parse(got.Items[0])
}

// errUnanswered reports a request that has to be repeated before anything is known.
var errUnanswered = errors.New("no response from the lock table")

// Create creates the entry of a version, and returns the entry that the version has then. If that isn't l, another
// writer has committed the version. The request is repeated if its response is lost: a temporary file belongs to one
// entry only, so Create recognizes the entry that an earlier request has created.
func (t *Entries) Create(ctx context.Context, l Entry) (*Entry, error) {
	in := &dynamodb.PutItemInput{
		TableName: &t.Table, Item: t.Key(l.Version),
		ConditionExpression:                 aws.String("attribute_not_exists(#file)"),
		ExpressionAttributeNames:            map[string]string{"#file": lockFileName},
		ReturnValuesOnConditionCheckFailure: types.ReturnValuesOnConditionCheckFailureAllOld,
	}
	in.Item[lockTempPath] = text(l.Temp)
	in.Item[lockComplete] = text("false")
	open := false // a request may have created the entry, or may still do so
	send := func() (*Entry, error) {
		_, err := t.Client.PutItem(ctx, in, func(o *dynamodb.Options) { o.RetryMaxAttempts = 1 })
		var exists *types.ConditionalCheckFailedException
		switch {
		case err == nil:
			return &l, nil
		case errors.As(err, &exists):
			holder, err := t.Parse(exists.Item)
			if err == nil && holder == nil { // a server that doesn't return the old item
				holder, err = t.get(ctx, l.Version)
			}
			if err == nil && holder == nil {
				err = errUnanswered // the entry was deleted just now
			}
			return holder, err
		}
		err = objects.WriteError(awserr.Status(err), objects.Always, err)
		lost := errors.Is(err, logstore.ErrOutcomeUnknown)
		open = open || lost
		if lost || retry.IsErrorRetryables(retry.DefaultRetryables).IsErrorRetryable(err).Bool() {
			err = fmt.Errorf("%w: %w", errUnanswered, err)
		}
		return nil, err
	}
	var holder *Entry
	err := objects.Contended.While(ctx, errUnanswered, func() (err error) {
		holder, err = send()
		return err
	})
	switch {
	case err == nil:
		return holder, nil
	case open:
		return nil, fmt.Errorf("cloud: lock table %s: %w: %w", t.Table, logstore.ErrOutcomeUnknown, err)
	}
	return nil, t.failed(err)
}

// Finish marks an entry as complete. It does nothing if the entry is gone, or belongs to another commit.
func (t *Entries) Finish(ctx context.Context, l Entry) error {
	_, err := t.Client.UpdateItem(ctx, &dynamodb.UpdateItemInput{
		TableName: &t.Table, Key: t.Key(l.Version),
		UpdateExpression:    aws.String("SET #complete = :true, #expire = :expire"),
		ConditionExpression: aws.String("#temp = :temp"),
		ExpressionAttributeNames: map[string]string{
			"#complete": lockComplete, "#expire": lockExpireTime, "#temp": lockTempPath,
		},
		ExpressionAttributeValues: map[string]types.AttributeValue{
			":true": text("true"), ":temp": text(l.Temp),
			":expire": &types.AttributeValueMemberN{Value: strconv.FormatInt(time.Now().Add(lockKept).Unix(), 10)},
		},
	})
	var other *types.ConditionalCheckFailedException
	if err != nil && !errors.As(err, &other) {
		return t.failed(err)
	}
	return nil
}
