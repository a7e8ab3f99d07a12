// Package isolated reads and writes a table in a child process, so that a file which exhausts
// memory, stack or time ends only its own request. It hides that there is a second process: the
// caller gets an ordinary tablefile.Source.
//
//	 caller's process                        child: the same executable, see init
//	tablefile.Source ── request, values ──► tablefile.OpenFile, Next, Create, Write
//	tablefile.File   ◄─ read at an offset ──┤
//	io.Writer        ◄─ bytes of the output ┤        watchdog: memory, processor time,
//	rows, notes      ◄─ reply ──────────────┘                  parent is gone
//
// One request is under way at a time, and rows travel in frames of about frameBytes. The child gets
// the file through the pipe, so an encrypted file is not copied to disk. It inherits no settings
// from the environment. It runs as the same user, so it is no security sandbox.
//
// Left to others: the process and its limits (actors/format/child), the formats (tablefile), and
// how many children run at once (actors/batch).
package isolated
