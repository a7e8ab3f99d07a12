package task

// Refusing is the error of an engine that refuses all that it is asked, as its key is wrong or it has not got the model, or that accepts no requests now, or
// that broke off its answer as it stopped. It is no task's fault, so it costs none a try, as an engine that is down costs none; the engine's circuit breaker
// says how often one is asked all the same.
type Refusing struct {
	Err    error
	Always bool // also where the task says itself how often it is tried
	Most   int  // so often at one step, where the task itself may be the cause; 0: refusalsMax of package taskactor
}

// Error is the fault's text.
func (e *Refusing) Error() string { return e.Err.Error() }

// Unwrap returns the fault that policy reads.
func (e *Refusing) Unwrap() error { return e.Err }

// Misfit is the error of a question that is too long for its engine, where another engine may have room for it.
type Misfit struct{ Err error }

// Error is the fault's text.
func (e *Misfit) Error() string { return e.Err.Error() }

// Unwrap returns the fault that policy reads.
func (e *Misfit) Unwrap() error { return e.Err }
