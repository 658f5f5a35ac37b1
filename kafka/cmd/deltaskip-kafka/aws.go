package main

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	msk "github.com/twmb/franz-go/pkg/sasl/aws"
)

// renewalLead is how long before their end keys are renewed. MSK refuses keys that are about to expire.
const renewalLead = 5 * time.Minute

// awsConfig is loaded only if the brokers need it. Its credentials are cached.
var awsConfig = sync.OnceValues(func() (aws.Config, error) {
	renewEarly := func(o *aws.CredentialsCacheOptions) { o.ExpiryWindow = renewalLead }
	return config.LoadDefaultConfig(context.Background(), config.WithCredentialsCacheOptions(renewEarly))
})

// awsKeys returns the keys that Amazon's own programs would use: from the environment, a profile or a role.
func awsKeys(ctx context.Context) (msk.Auth, error) {
	c, err := awsConfig()
	if err != nil {
		return msk.Auth{}, fmt.Errorf("reading the settings for AWS: %w", err)
	}
	keys, err := c.Credentials.Retrieve(ctx)
	if err != nil {
		return msk.Auth{}, fmt.Errorf("finding credentials for MSK: %w", err)
	}
	return msk.Auth{AccessKey: keys.AccessKeyID, SecretKey: keys.SecretAccessKey, SessionToken: keys.SessionToken}, nil
}
