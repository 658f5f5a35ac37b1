// Package awserr reads the errors of Amazon's libraries, which are the same for S3 and DynamoDB.
package awserr

import (
	"errors"

	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/smithy-go"
)

// Status returns the HTTP status of the server's response, or 0 if there was none.
func Status(err error) int {
	if r, ok := errors.AsType[*awshttp.ResponseError](err); ok {
		return r.HTTPStatusCode()
	}
	return 0
}

// Code returns the name that the server gives to the error, such as NoSuchBucket, or an empty string.
func Code(err error) string {
	if api, ok := errors.AsType[smithy.APIError](err); ok {
		return api.ErrorCode()
	}
	return ""
}
