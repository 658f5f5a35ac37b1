package kafka

import "time"

// TimeOf returns the time of a message.
var TimeOf = timeOf

// CleanUpAtOnce moves the first clean-up to the start of Run.
func (s *Sink) CleanUpAtOnce() { s.nextCleanUp = time.Time{} }

// RecallOneDelete lowers the number of deletes that the sink can read again.
func (s *Sink) RecallOneDelete() { s.mirror.maxRecalled = 1 }

// OnTableError returns the function to which the sink's table reports errors.
func (s *Sink) OnTableError() func(error) { return s.mainOptions().OnError }
