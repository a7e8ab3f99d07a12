package client

// Match finds the counterpart of each row in a second table.
type Match struct {
	FileID       string   `json:"file_id,omitempty"`       // of the uploaded second table
	Columns      []string `json:"columns,omitempty"`       // to compare; none: those of both tables, except ids
	OtherColumns []string `json:"other_columns,omitempty"` // their names in the second table, if those differ
	Copy         []string `json:"copy,omitempty"`          // columns of the second table that are added as match_NAME

	Sheet     string `json:"sheet,omitempty"` // This field and the following ones say how the second table is read.
	Encoding  string `json:"encoding,omitempty"`
	HeaderRow int    `json:"header_row,omitempty"`
	NoHeader  bool   `json:"no_header,omitempty"`
}

// Matching reports what a merge or a match has done.
type Matching struct {
	Kind       string   `json:"kind"`       // merge_similar or match
	Columns    []string `json:"columns"`    // that were compared
	Values     int      `json:"values"`     // different ones in these columns
	Groups     int      `json:"groups"`     // of a merge
	Matched    int      `json:"matched"`    // of a match: values with a counterpart
	Questions  int      `json:"questions"`  // about pairs, also those that the cache has answered
	Unanswered int      `json:"unanswered"` // of Questions
	Notes      []string `json:"notes,omitempty"`
}
