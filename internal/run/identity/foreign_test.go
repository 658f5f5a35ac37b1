//go:build linux || darwin

package identity

import (
	"syscall"
	"testing"
)

func TestForeignMemoryHasNoID(t *testing.T) {
	mapped, err := syscall.Mmap(-1, 0, 4096, syscall.PROT_READ, syscall.MAP_ANON|syscall.MAP_PRIVATE)
	if err != nil {
		t.Fatal(err)
	}
	defer syscall.Munmap(mapped)
	if id := Of(wrapper{inner: &mapped[0]}); id != nil {
		t.Errorf("got %v", id)
	}
}
