//go:build !assert

package bytepool

func poison([]byte) {}
