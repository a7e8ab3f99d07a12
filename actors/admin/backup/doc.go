// Package backup decides when a cluster backs itself up, and which of its backups it deletes.
//
//	every node ── each tick: read the State ──► Status, for the API and the metrics
//	owner of Key ── driver, when a backup is due:
//	    1. examine unfinished backups: count those with a manifest, abandon and delete the others
//	    2. journal "begun" ─► Options.Write to the Destination ─► journal "completed" or "failed"
//	    3. delete the complete backups beyond Options.Keep ─► journal "deleted"
//
// One entity journals the name of each backup before its first file is written. Only those names
// are ever deleted. The entity refuses reports of a former owner, and step 1 finds what that owner
// completed, so each planned time gets one backup.
//
// Package persistence decides what a backup contains and how it is made consistent.
package backup
