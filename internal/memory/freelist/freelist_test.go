package freelist

import (
	"runtime"
	"testing"
)

func TestPoolSharesValuesAmongProcessors(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(16))
	var pool Pool[[]byte]
	only := pool.Get()
	for range 1000 {
		pool.Put(only)
		got := make(chan *[]byte, 1)
		go func() { got <- pool.Get() }()
		runtime.Gosched()
		if <-got != only {
			t.Fatal("another goroutine got a new value")
		}
	}
	if pool.Get() == only {
		t.Error("a value that is in use was returned again")
	}
}

func TestPoolDropsIdleValues(t *testing.T) {
	var pool Pool[[]byte]
	pool.Put(&[]byte{1})
	runtime.GC()
	runtime.GC()
	if got := *pool.Get(); got != nil {
		t.Errorf("got %v after two collections", got)
	}
}

func TestOneCollectionDropsWeakValues(t *testing.T) {
	var pool Pool[[]byte]
	value := &[]byte{1}
	pool.PutWeak(value)
	if pool.Get() != value {
		t.Fatal("the value isn't reused")
	}
	pool.PutWeak(value)
	runtime.GC()
	if got := *pool.Get(); got != nil {
		t.Errorf("got %v after a collection", got)
	}
}
