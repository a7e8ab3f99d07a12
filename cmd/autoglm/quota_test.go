package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// What is wrong with a file of quotas is told by line and field, without a word of Go; nothing is rounded, and no document goes before another.
func TestQuotaFiles(t *testing.T) {
	for file, want := range map[string]string{
		"tenant: a\nhard: {running: 1.5}":   "document 1: line 2: hard.running is 1.5: use a whole number",
		"tenant: a\nhard:\n  running: many": "document 1: line 3: hard.running is many: use a whole number",
		"tenant: a\nhard: {queued: 1e400}":  "document 1: line 2: hard.queued is 1e400: use a whole number",
		"tenant: a\nhard: {runing: 1}":      "document 1: line 2: unknown field hard.runing: did you mean running?",
		"tenant: a\nhard: {cpu: 1}": "document 1: line 2: unknown field hard.cpu: use one of running, " +
			"tokens_per_minute, requests_per_minute, queued, bytes, tokens_per_day, tokens_per_month, cost_per_day, cost_per_month",
		"tenant: a\nhard: {bytes: 50 Gigabytes}":                   "document 1: line 2: hard.bytes is 50 Gigabytes: it is not a size: use 512MiB, 1.5GB or a number of bytes",
		"tenant: a\nhard: {bytes: 1.500MB}":                        "document 1: line 2: hard.bytes is 1.500MB: the separator could mean thousands or decimals: use 1500MB or 1.5MB",
		"tenant: a\nhard: {running: '1,000'}":                      "document 1: line 2: hard.running is 1,000: use a whole number without separators",
		"tenant: a\nhard:\n\trunning: 1":                           "document 1 is not valid YAML: line 3 is indented with a tab: use spaces",
		"tenant: a\nhard:\n  running: 1\n\tqueued: 2":              "document 1 is not valid YAML: line 4 is indented with a tab: use spaces",
		"tenant: a\nweight: heavy":                                 "document 1: line 2: weight is heavy: use a number",
		"tenant: a\nhard: 5":                                       "document 1: line 2: hard is 5: use fields, each as NAME: VALUE",
		"tenant: a\nclasses: {running: 1}":                         "document 1: line 2: classes has the wrong type: use a list, each entry on its own line that starts with -",
		"tenant: a\nclasses:\n- {priorities: [1]}":                 "document 1: line 3: classes[0].priorities has the wrong type: use a text",
		"tenant: a\nhard: {running: 1, running: 2}":                "document 1: line 2: hard.running is set twice",
		"tenant: a\n---\ntenant: a\nweight: 2":                     "document 2: tenant a has two documents: merge them into one",
		"tenant: A b":                                              `document 1: tenant is "A b": use 1 to 40 of a-z, 0-9 and -, with a letter or digit at both ends`,
		"tenant: a\nhard: {running: -1}":                           "document 1: hard.running is -1: use 0 (no limit) to 1000000000",
		"tenant:":                                                  "document 1: line 1: tenant is empty: use a text",
		"just text":                                                "document 1: line 1: the document is just text: use fields, each as NAME: VALUE",
		"tenant: a\nhard: {running: 1":                             "document 1 is not valid YAML: line 1: did not find expected ',' or '}'",
		"tenant: a\n---\ntenant: b\nover: postpone":                `document 2: over is "postpone": use queue or reject`,
		"tenant: a\nclasses: [{priorities: low}, {priorities: 8}]": "document 1: classes[1].priorities is 8, which is also in another class: merge the two classes",
		"tenant: a\nclasses: [{priorities: 3-1}]":                  `document 1: classes[0].priorities is "3-1": use a priority from 0 to 9, or high, normal or low, or a range like 0-2`,
	} {
		_, err := parseQuotas([]byte(file))
		require.Error(t, err, file)
		require.Equal(t, want, fault.Shown(err), file)
	}
	specs, err := parseQuotas([]byte("tenant: a\nclasses: [{priorities: high-normal, running: 2}, {priorities: low, running: 1}, {priorities: 0-low, running: 3}]"))
	require.NoError(t, err)
	require.Equal(t, "priority 2-5: running 2, priority 8: running 1, priority 0-8: running 3", specs[0].String())
	specs, err = parseQuotas([]byte("tenant: a\nhard: {bytes: 50GB, queued: 5}\n---\ntenant: b\nhard: {bytes: 8 GiB}"))
	require.NoError(t, err)
	require.EqualValues(t, 50_000_000_000, specs[0].Hard.Bytes)
	require.EqualValues(t, 8<<30, specs[1].Hard.Bytes)
	specs, err = parseQuotas([]byte("\ufefftenant: 1\nhard.running: 0064\nhard: {bytes: \"50GB\", queued: \"100.0\"}\nweight: '2.5'\nclasses:\n- {priorities: High-LOW, running: 08}"))
	require.NoError(t, err)
	require.Equal(t, "1: weight 2.5, running 64, queued 100, bytes 50000000000, priority 2-8: running 8", specs[0].Tenant+": "+specs[0].String())
	specs, err = parseQuotas([]byte("tenant: a\nweight: 2\nhard: &h {running: 4}\nclasses:\n- {priorities: 9, running: 1}\n---\ntenant: b\nweight: 0.5"))
	require.NoError(t, err)
	require.Equal(t, "weight 2, running 4, priority 9: running 1", specs[0].String())
	require.Equal(t, "weight 0.5", specs[1].String())
}
