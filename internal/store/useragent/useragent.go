// Package useragent names deltaskip to the servers that it sends requests to, and in the files that it writes.
package useragent

import (
	"runtime/debug"
	"strings"
	"sync"
)

// Product is the first half of the name.
const Product = "deltaskip"

// Version returns the version of the library in this program, such as 1.2.0, or "devel" in a build from a checkout.
var Version = sync.OnceValue(func() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, m := range append([]*debug.Module{&info.Main}, info.Deps...) {
			if version, ok := strings.CutPrefix(m.Version, "v"); ok && m.Path == "github.com/deltaskip/deltaskip" {
				return version
			}
		}
	}
	return "devel"
})

// Header returns the value for the header User-Agent.
func Header() string { return Product + "/" + Version() }
