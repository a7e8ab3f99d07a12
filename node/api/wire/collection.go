package wire

import "time"

// Collection is a named set of documents that can be searched.
type Collection struct {
	Name      string    `json:"name"`
	Files     int       `json:"files"`
	Passages  int       `json:"passages"`
	Bytes     int64     `json:"bytes" doc:"Stored bytes, which count towards the quota."`
	CreatedAt time.Time `json:"created_at"`
	UpdatedAt time.Time `json:"updated_at" doc:"Time of the last change of its files."`

	EmbeddingModel string `json:"embedding_model,omitempty" doc:"Empty: no embedding model was served so far. none: embeddings are off."`
	Embedded       int    `json:"embedded" doc:"Number of passages that have an embedding."`
	EmbeddingError string `json:"embedding_error,omitempty" doc:"Why the last try to make embeddings failed. It is repeated every minute."`
}

// Collections are all collections of a tenant, by name.
type Collections struct {
	Collections []Collection `json:"collections" nullable:"false"`
}

// CollectionFile is a file of a collection.
type CollectionFile struct {
	Source      string `json:"source" doc:"The name under which the file was added."`
	SHA256      string `json:"sha256"`
	Bytes       int64  `json:"bytes" doc:"Size of the original file."`
	TextColumn  string `json:"text_column,omitempty" doc:"As given when a table was added."`
	TitleColumn string `json:"title_column,omitempty" doc:"As given when a table was added."`
	Passages    int    `json:"passages"`
	Unread      []int  `json:"unread,omitempty" doc:"Pages whose content cannot be searched, such as scans."`

	Status string   `json:"status,omitempty" enum:"added,replaced,unchanged,failed" doc:"Only in the response to adding it."`
	Error  *Problem `json:"error,omitempty" doc:"Why it failed. An earlier version of the file stays in the collection."`
}

// CollectionFiles are some files of a collection.
type CollectionFiles struct {
	Files []CollectionFile `json:"files" nullable:"false"`
	More  bool             `json:"has_more,omitempty" doc:"In a list: ask again with the last source as after."`
}

// CollectionRemoved is the response to removing files.
type CollectionRemoved struct {
	Removed int `json:"removed" doc:"Number of files."`
}

// Passage is a part of a document that a search has found.
type Passage struct {
	ID     string  `json:"id" doc:"It stays the same while the file is unchanged."`
	Title  string  `json:"title"`
	Text   string  `json:"text"`
	Source string  `json:"source" doc:"The name under which the file was added."`
	Page   int     `json:"page" doc:"From 1; 0 if the format has no pages."`
	Score  float64 `json:"score" doc:"Higher is better. Scores of different searches cannot be compared."`
}

// Passages are the result of a search, with the best passage first.
type Passages struct {
	Passages []Passage `json:"passages" nullable:"false"`
	Note     string    `json:"note,omitempty" doc:"Why embeddings were not used, or only in part."`
}
