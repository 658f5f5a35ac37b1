package ordered

import "runtime"

// maxDecoders keeps a scan of a log within about 100 MiB on any machine.
const maxDecoders = 8

// Decoders returns the default number of workers if each of them holds megabytes of buffers and results.
func Decoders() int { return min(runtime.GOMAXPROCS(0), maxDecoders) }
