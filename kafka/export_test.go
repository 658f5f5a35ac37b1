package kafka

import "time"

// CleanUpAtOnce moves the first clean-up to the start of Run.
func (s *Sink) CleanUpAtOnce() { s.cleanAt = time.Time{} }
