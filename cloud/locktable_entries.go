package cloud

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

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
)

// A lock is the lock table's entry for one commit. Whichever writer creates it has committed the version.
type lock struct {
	version  int64
	temp     string // file with the whole commit, relative to the log's folder
	complete bool   // the commit is in the log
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

// locks sends the requests for the entries of one Delta table.
type locks struct {
	client *dynamodb.Client
	table  string // in DynamoDB
	path   string // the Delta table's URL
}

func text(s string) types.AttributeValue { return &types.AttributeValueMemberS{Value: s} }

// commitVersion returns the version of the commit that a file holds. It returns false if the file isn't a commit.
func commitVersion(name string) (int64, bool) {
	digits := strings.TrimSuffix(strings.TrimPrefix(name, deltalog.Dir+"/"), ".json")
	version, err := strconv.ParseInt(digits, 10, 64)
	return version, err == nil && name == deltalog.CommitName(version)
}

// fileOf returns the name of a version's commit in the log's folder.
func fileOf(version int64) string { return deltalog.CommitName(version)[len(deltalog.Dir)+1:] }

func (t *locks) key(version int64) map[string]types.AttributeValue {
	return map[string]types.AttributeValue{lockTablePath: text(t.path), lockFileName: text(fileOf(version))}
}

// parse reads an entry. It returns nil if there is none.
func (t *locks) parse(item map[string]types.AttributeValue) (*lock, error) {
	if len(item) == 0 {
		return nil, nil
	}
	field := func(name string) string {
		if s, ok := item[name].(*types.AttributeValueMemberS); ok {
			return s.Value
		}
		return ""
	}
	version, ok := commitVersion(deltalog.Dir + "/" + field(lockFileName))
	l := &lock{version: version, temp: field(lockTempPath), complete: field(lockComplete) == "true"}
	if !ok || l.temp == "" || !l.complete && field(lockComplete) != "false" {
		return nil, fmt.Errorf("cloud: lock table %s has an invalid entry for %s: file %q, temporary file %q, complete %q",
			t.table, t.path, field(lockFileName), l.temp, field(lockComplete))
	}
	return l, nil
}

// errThrottled reports that DynamoDB has refused a request for lack of capacity.
var errThrottled = errors.New("requests are throttled: switch the table to on-demand capacity")

// failed converts the error of a request. The result matches errLater if the request may succeed later.
func (t *locks) failed(err error) error {
	code := s3Code(err)
	switch _, throttled := retry.DefaultThrottleErrorCodes[code]; {
	case throttled, s3Status(err) == http.StatusTooManyRequests:
		err = fmt.Errorf("%w: %w: %w", errLater, errThrottled, err)
	case code == "AccessDeniedException", code == "ExpiredTokenException", code == "UnrecognizedClientException":
		err = fmt.Errorf("%w: %w", logstore.ErrDenied, err)
	case retry.IsErrorRetryables(retry.DefaultRetryables).IsErrorRetryable(err).Bool(), errors.Is(err, io.ErrUnexpectedEOF):
		err = fmt.Errorf("%w: %w", errLater, err)
	}
	return fmt.Errorf("cloud: lock table %s: %w", t.table, err)
}

// get returns the entry of a version, or nil.
func (t *locks) get(ctx context.Context, version int64) (*lock, error) {
	got, err := t.client.GetItem(ctx, &dynamodb.GetItemInput{TableName: &t.table, Key: t.key(version), ConsistentRead: aws.Bool(true)})
	if err != nil {
		return nil, t.failed(err)
	}
	return t.parse(got.Item)
}

// newest returns the entry of the newest version that has one, or nil.
func (t *locks) newest(ctx context.Context) (*lock, error) {
	got, err := t.client.Query(ctx, &dynamodb.QueryInput{
		TableName: &t.table, ConsistentRead: aws.Bool(true), ScanIndexForward: aws.Bool(false), Limit: aws.Int32(1),
		KeyConditionExpression:    aws.String("#path = :path"),
		ExpressionAttributeNames:  map[string]string{"#path": lockTablePath},
		ExpressionAttributeValues: map[string]types.AttributeValue{":path": text(t.path)},
	})
	if err != nil {
		return nil, t.failed(err)
	}
	if len(got.Items) == 0 {
		return nil, nil
	}
	return t.parse(got.Items[0])
}

// errUnanswered reports a request that has to be repeated before anything is known.
var errUnanswered = errors.New("the lock table has not answered")

// create creates the entry of a version, and returns the entry that the version has then. If that isn't l, another writer has
// committed the version. The request is repeated if its response is lost: a temporary file belongs to one entry only, so
// create recognizes the entry that an earlier request has created.
func (t *locks) create(ctx context.Context, l lock) (*lock, error) {
	in := &dynamodb.PutItemInput{
		TableName: &t.table, Item: t.key(l.version),
		ConditionExpression:                 aws.String("attribute_not_exists(#file)"),
		ExpressionAttributeNames:            map[string]string{"#file": lockFileName},
		ReturnValuesOnConditionCheckFailure: types.ReturnValuesOnConditionCheckFailureAllOld,
	}
	in.Item[lockTempPath], in.Item[lockComplete] = text(l.temp), text("false")
	open := false // a request may have created the entry, or may still do so
	holder, err := while(ctx, errUnanswered, 50*time.Millisecond, 10, func() (*lock, error) {
		_, err := t.client.PutItem(ctx, in, func(o *dynamodb.Options) { o.RetryMaxAttempts = 1 })
		var exists *types.ConditionalCheckFailedException
		switch {
		case err == nil:
			return &l, nil
		case errors.As(err, &exists):
			holder, err := t.parse(exists.Item)
			if err == nil && holder == nil { // a server that doesn't return the old item
				holder, err = t.get(ctx, l.version)
			}
			if err == nil && holder == nil {
				err = errUnanswered // the entry was deleted just now
			}
			return holder, err
		}
		err = writeError(s3Status(err), false, err)
		lost := errors.Is(err, logstore.ErrOutcomeUnknown)
		open = open || lost
		if lost || retry.IsErrorRetryables(retry.DefaultRetryables).IsErrorRetryable(err).Bool() {
			err = fmt.Errorf("%w: %w", errUnanswered, err)
		}
		return nil, err
	})
	switch {
	case err == nil:
		return holder, nil
	case open:
		return nil, fmt.Errorf("cloud: lock table %s: %w: %w", t.table, logstore.ErrOutcomeUnknown, err)
	}
	return nil, t.failed(err)
}

// finish marks an entry as complete. It does nothing if the entry is gone, or belongs to another commit.
func (t *locks) finish(ctx context.Context, l lock) error {
	_, err := t.client.UpdateItem(ctx, &dynamodb.UpdateItemInput{
		TableName: &t.table, Key: t.key(l.version),
		UpdateExpression:         aws.String("SET #complete = :true, #expire = :expire"),
		ConditionExpression:      aws.String("#temp = :temp"),
		ExpressionAttributeNames: map[string]string{"#complete": lockComplete, "#expire": lockExpireTime, "#temp": lockTempPath},
		ExpressionAttributeValues: map[string]types.AttributeValue{
			":true": text("true"), ":temp": text(l.temp),
			":expire": &types.AttributeValueMemberN{Value: strconv.FormatInt(time.Now().Add(lockKept).Unix(), 10)},
		},
	})
	var other *types.ConditionalCheckFailedException
	if err != nil && !errors.As(err, &other) {
		return t.failed(err)
	}
	return nil
}
