// Package compose is the flow that turns a task with tables into a report.Document.
//
// The decision: code writes every query and a correct sentence for every finding. The model only
// chooses among them and rewords them, so it cannot put a number or a claim into a report.
//
//	describe the tables ─► append or join (dataset.go) ─► date, measure, categories (analysis.go)
//	        │ sql                                                  │
//	        ▼                                                      ▼
//	model: further breakdowns and themes (plan.go, themes.go) ─► queries (view.go)  ─► facts
//	                                                                                    │
//	Document ◄─ check.go ◄─ model: summary (summary.go) ◄─ sections, statements, notes ◄┘
//
// Only compose.go and subtasks.go submit subtasks. All other files are pure.
//
// Left to others: the types of columns and the limits of queries (actors/tool/sqltool), and the
// output formats (actors/report/render).
package compose
