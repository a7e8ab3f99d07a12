package parse

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

func TestDuration(t *testing.T) {
	const day = 24 * time.Hour
	for in, want := range map[string]time.Duration{
		"90s": 90 * time.Second, "1h30m": 90 * time.Minute, "0": 0, "-1s": -time.Second, ".5s": 500 * time.Millisecond, // as Go writes them
		"30 s": 30 * time.Second, "1h30": 90 * time.Minute, "1 h 30": 90 * time.Minute, "2m30": 150 * time.Second, "2 hours": 2 * time.Hour, "1 Hour 5 Min": 65 * time.Minute,
		"7d": 7 * day, "1d12": 36 * time.Hour, "1.5 days": 36 * time.Hour, "2w": 14 * day, "250MS": 250 * time.Millisecond, "10 µs": 10 * time.Microsecond, "30\u00a0s": 30 * time.Second,
		"007d": 7 * day, "720H": 720 * time.Hour,
	} {
		got, err := Duration(in)
		require.NoError(t, err, in)
		require.Equal(t, want, got, in)
	}
	for in, want := range map[string]string{
		"": "use a duration like 90s, 1h30m or 7d", "soon": "use a duration like 90s, 1h30m or 7d", "1,5h": "use a duration like 90s, 1h30m or 7d", "5 parsecs": "use a duration like 90s, 1h30m or 7d",
		"30": "the unit is missing: use 30s for seconds", "5M": "M could mean minutes or months: use a duration like 5m or 150d", "2 months": "months and years have no fixed length: use days, like 30d",
		"1y": "months and years have no fixed length: use days, like 30d", "999999999999h": "it is too long: use at most 106751d", "1:30": "use a duration like 90s, 1h30m or 7d", "1s5": "use a duration like 90s, 1h30m or 7d",
	} {
		_, err := Duration(in)
		require.EqualError(t, err, want, in)
	}
	rapid.Check(t, func(rt *rapid.T) { // what programs write is read as it was meant
		d := time.Duration(rapid.Int64().Draw(rt, "d"))
		got, err := Duration(d.String())
		require.NoError(rt, err)
		require.Equal(rt, d, got)
	})
}

func TestSize(t *testing.T) {
	for in, want := range map[string]uint64{
		"0": 0, "7": 7, "0064": 64, "512MiB": 512 << 20, "512M": 512e6, "512m": 512e6, "512Mi": 512 << 20, "50GB": 50e9, "50 gb": 50e9, "1.5GiB": 1536 << 20, "1.5 GB": 1.5e9, "0.125GB": 125e6, "3B": 3, "2TiB": 2 << 40, "5e10": 5e10,
	} {
		got, err := Size(in)
		require.NoError(t, err, in)
		require.Equal(t, want, got, in)
	}
	for _, in := range []string{"", "x", "-1", "MiB", "50 Gigabytes", "1,5GB", "1.5", "5 GB free"} {
		_, err := Size(in)
		require.EqualError(t, err, "it is not a size: use 512MiB, 1.5GB or a number of bytes", in)
	}
	for in, want := range map[string]string{"99999999TiB": "the size is too large", "1.500 MB": "the separator could mean thousands or decimals: use 1500MB or 1.5MB", "2.000GB": "the separator could mean thousands or decimals: use 2000GB or 2GB"} {
		_, err := Size(in)
		require.EqualError(t, err, want, in)
	}
}

func TestInteger(t *testing.T) {
	for in, want := range map[string]int64{"012": 12, "0064": 64, "-08": -8, "+5": 5, " 7 ": 7, "200.0": 200, "1e3": 1000, "1.5e1": 15, "1_000": 1000, "0x10": 16, "0o17": 15} {
		got, err := Integer(in)
		require.NoError(t, err, in)
		require.Equal(t, want, got, in)
	}
	for in, want := range map[string]string{"": "use a whole number", "many": "use a whole number", "1.5": "use a whole number", "1e99": "use a whole number", "99999999999999999999": "the number is too large",
		"1,000": "use a whole number without separators", "1.000": "use a whole number without separators", "1.000.000": "use a whole number without separators"} {
		_, err := Integer(in)
		require.EqualError(t, err, want, in)
	}
}

func TestBool(t *testing.T) {
	for in, want := range map[string]bool{"true": true, "YES": true, "on": true, "1": true, "False": false, "no": false, "Off": false, "0": false} {
		got, err := Bool(in)
		require.NoError(t, err, in)
		require.Equal(t, want, got, in)
	}
	_, err := Bool("maybe")
	require.EqualError(t, err, "use true or false")
}

func TestMoment(t *testing.T) {
	for in, want := range map[string]string{
		"2026-12-18T10:00:00Z": "2026-12-18T10:00:00Z", "2026-12-18T10:00:00.5+01:00": "2026-12-18T10:00:00.5+01:00",
		"2026-12-18 10:00:00": "2026-12-18T10:00:00Z", "2026-12-18T10:00:00.123456": "2026-12-18T10:00:00.123456Z", "2026-12-18 10:00:00,123": "2026-12-18T10:00:00.123Z", "2026-12-18 10:00": "2026-12-18T10:00:00Z", // Python's, naive
		"2026-12-18T10:00:00+0000": "2026-12-18T10:00:00Z", "2026-12-18 10:00:00.123456+00:00": "2026-12-18T10:00:00.123456Z", "2026-12-18 10:00:00 -0530": "2026-12-18T10:00:00-05:30", "2026-12-18 10:00:00 UTC": "2026-12-18T10:00:00Z",
		"2026/12/18 10:00:00": "2026-12-18T10:00:00Z", "2026/1/5 9:30": "2026-01-05T09:30:00Z", "2026.12.18 10:00+01:00": "2026-12-18T10:00:00+01:00", // East Asia, where the year comes first
		"2026-12-18T10:00:00+01": "2026-12-18T10:00:00+01:00", "2026-12-18t10:00:00z": "2026-12-18T10:00:00Z",
		"2026-12-18T10:00:00 01:00": "2026-12-18T10:00:00+01:00", // the + of a URL that nobody escaped
	} {
		got, err := Moment(in)
		require.NoError(t, err, in)
		at, err := time.Parse(time.RFC3339, want)
		require.NoError(t, err)
		require.True(t, at.Equal(got), "%s is %v", in, got)
	}
	for in, want := range map[string]string{
		"":                        `it is empty: use a time like "2026-01-31T12:00:00Z"`,
		"soon":                    `use a time like "2026-01-31T12:00:00Z"`,
		"2026-12-24":              `use a time like "2026-12-24T00:00:00Z"`,
		"2026/12/24":              `use a time like "2026-12-24T00:00:00Z"`,
		"2026-12-18 10:00 PM":     `use a time like "2026-01-31T12:00:00Z"`,
		"2026/02/30 10:00":        `use a time like "2026-01-31T12:00:00Z"`,
		"01/02/2024":              `day and month cannot be distinguished: use "2024-02-01T00:00:00Z" or "2024-01-02T00:00:00Z"`,
		"1.2.2024 10:00":          `day and month cannot be distinguished: use "2024-02-01T00:00:00Z" or "2024-01-02T00:00:00Z"`,
		"12/31/2024":              `use a time like "2024-12-31T00:00:00Z"`,
		"31.12.2024":              `use a time like "2024-12-31T00:00:00Z"`,
		"1766052000":              `use a time like "2025-12-18T10:00:00Z"`,
		"2026-13-18 10:00:00":     `use a time like "2026-01-31T12:00:00Z"`,
		"2026-12-18 10:00:00 CET": `use a time like "2026-01-31T12:00:00Z"`,
	} {
		_, err := Moment(in)
		require.EqualError(t, err, want, in)
	}
}

func FuzzValues(f *testing.F) {
	for _, s := range []string{"1h30", "7d", "50GB", "1e9", "2026-12-18 10:00:00", "01/02/2024", "-", "."} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) { // each ends, whatever it is given, and what is a time is written as one
		_, _ = Duration(s)
		_, _ = Size(s)
		_, _ = Integer(s)
		if at, err := Moment(s); err == nil {
			_, err = time.Parse(time.RFC3339Nano, at.Format(time.RFC3339Nano))
			require.NoError(t, err)
		}
	})
}
