//go:build !assert

package freelist

func poison([]byte) {}
