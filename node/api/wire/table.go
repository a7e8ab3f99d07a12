package wire

// TableNoteHeader is a response header of the content of a batch. Each value is a percent-encoded
// note for the user, such as a guess about the table or a value that the format cannot hold.
const TableNoteHeader = "X-Table-Note"
