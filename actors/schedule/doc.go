// Package schedule says what a recurring submission is: its plan, the times that a cron expression means, and which of them fire. Its
// actor is package scheduleactor.
package schedule
