package identity

import (
	"runtime"
	"testing"
	"weak"
)

type wrapper struct {
	inner  any
	name   string
	count  *int
	signal chan int
	flags  [2]bool
	number int8
	size   uint16
	share  float32
}

var global int

func TestIDsAreEqualIfTheValuesAre(t *testing.T) {
	type other wrapper
	whole := &wrapper{}
	values := []any{
		nil, whole, &whole.inner, &wrapper{}, &global, &struct{}{}, (*int)(nil), wrapper{}, other{},
		wrapper{inner: whole}, wrapper{inner: wrapper{}}, wrapper{name: "a"}, wrapper{count: new(int)},
		wrapper{count: new(int)}, wrapper{signal: make(chan int)}, wrapper{flags: [2]bool{false, true}},
		wrapper{number: 1}, wrapper{size: 1}, wrapper{share: 1},
	}
	for i, a := range values {
		for j, b := range values {
			if got := Of(a).Equal(Of(b)); got != (i == j) {
				t.Errorf("%#v and %#v: equal is %t", a, b, got)
			}
		}
	}
	for _, value := range []any{func() {}, map[int]int{}, wrapper{inner: []int{1}}, [1]func(){}} {
		if Of(value).Equal(Of(value)) {
			t.Errorf("%T has an ID", value)
		}
	}
}

func TestAnIDKeepsNothingAlive(t *testing.T) {
	type large [100]int
	first := new(large)
	watched := weak.Make(first)
	id := Of(wrapper{inner: first})
	runtime.GC()
	if watched.Value() != nil {
		t.Error("the value is still alive")
	}
	for range 1000 { // one of them probably gets the same address
		if id.Equal(Of(wrapper{inner: new(large)})) {
			t.Fatal("a later value has the same ID")
		}
	}
}
