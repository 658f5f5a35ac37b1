package cli

import (
	"cmp"
	"runtime/debug"
	"strings"
)

// cloudProgram is the package of the command that also opens object stores.
const cloudProgram = "github.com/deltaskip/deltaskip/cloud/cmd/deltaskip"

// release is the version of a release build. The linker sets it.
var release string

// buildVersion describes the build: its release, or the version that the module system knows, the commit, and
// the stores.
func buildVersion() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return cmp.Or(release, "unknown")
	}
	var version strings.Builder
	version.WriteString(cmp.Or(release, info.Main.Version, "(devel)"))
	for _, s := range info.Settings {
		if s.Key == "vcs.revision" {
			version.WriteString(", commit " + s.Value)
		}
	}
	return version.String() + ", " + info.GoVersion + ", " + storesOf(info.Path)
}

// storesOf says which tables a program opens, given its package. Both programs are named deltaskip.
func storesOf(program string) string {
	if program == cloudProgram {
		return "for local directories, S3, Google Cloud Storage, Azure and HDFS"
	}
	return "for local directories only"
}
