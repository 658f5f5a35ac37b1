package ordered

import "runtime"

// maxDecoders keeps the memory of a scan from growing with the machine's processors.
const maxDecoders = 8

// Decoders returns the default number of workers if each of them holds megabytes of buffers and results.
func Decoders() int { return min(runtime.GOMAXPROCS(0), maxDecoders) }
