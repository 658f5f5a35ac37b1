//go:build !assert

package colstats

const asserting = false
