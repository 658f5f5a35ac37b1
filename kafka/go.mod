module github.com/deltaskip/deltaskip/kafka

go 1.26.0

require (
	github.com/apache/arrow-go/v18 v18.9.0
	github.com/deltaskip/deltaskip v0.0.0-20261225213827-6e20d96a8b99
	github.com/deltaskip/deltaskip/cloud v0.0.0-20261225213827-6e20d96a8b99
	github.com/google/uuid v1.6.0
	github.com/prometheus/client_golang v1.25.0
	github.com/spf13/pflag v1.0.9
	github.com/tidwall/gjson v1.21.0
	github.com/twmb/avro v1.9.1
	github.com/twmb/franz-go v1.22.3
	github.com/twmb/franz-go/pkg/kadm v1.20.0
	github.com/twmb/franz-go/pkg/kfake v0.0.0-20260918054303-01f206a7e32c
	github.com/twmb/franz-go/pkg/kmsg v1.15.1
	github.com/twmb/franz-go/pkg/sr v1.9.0
	go.uber.org/goleak v1.3.0
	golang.org/x/sync v0.25.0
)
