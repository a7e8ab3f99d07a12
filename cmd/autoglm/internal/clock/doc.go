// Package clock lets a test set the wall clock of a node that runs, as an operator or NTP may set a machine's.
//
//	test ── Set ──► file: "-7m0s" ◄── looked at all the time ── Follow ◄── autoglm serve, when Env names the file
//
// Only a binary that is built with -tags chaos contains this package, because it changes time.Time
// through package unsafe. Only the wall clock jumps. The monotonic clock (time.Since, timers)
// continues, as it does on a machine whose clock is set.
package clock
