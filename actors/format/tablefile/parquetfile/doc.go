// Package parquetfile reads Parquet files as rows of text, and writes them again with new or
// replaced columns. It hides how Parquet stores values.
//
//	footer ──► schema ──► one columnReader for each leaf ──► rowBuilder ──► cells
//	   │                  (page ► codec ► levels, values)    (text or JSON)
//	   │
//	   └─► Writer, for each row group:  original column chunks, byte for byte
//	                                    + one chunkWriter for each new column
//	       then the original footer with the new columns, offsets and stored schemas
//
// Every size that a file declares is compared with a limit before memory is taken. Levels and
// values are decoded one at a time, so memory depends on the pages and not on the number of values.
// Footers stay in their encoded form, so fields that this package does not know are kept.
//
// The numbers of fields and constants are those of parquet.thrift in apache/parquet-format.
//
// Left to others: the names by which questions find columns, and the values of new columns.
package parquetfile
