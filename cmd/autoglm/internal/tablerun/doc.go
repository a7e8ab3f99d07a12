// Package tablerun runs a table job on the server for a local file.
//
//	table ──► cells as JSON Lines ──► upload ──► job in the cluster ──► watch
//	  │                                                                   │
//	  └─────► the table with the answers ◄──── temporary file ◄──── pages of rows
//
// The server decides what is asked and what is reused. The file is read and written here, because
// the command takes larger files and more kinds of input than the server. Memory does not grow with
// the number of rows.
//
// Documents first become a table in a temporary file. Its rows with an error are not uploaded.
//
// The Store records the job that a command waits for, so that the same command continues after an
// interruption. It also has the answers that earlier versions kept on the client.
package tablerun
