package usage

import (
	"bytes"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// RowsMax is the largest number of rows of a report.
const RowsMax = 50_000

// Query selects and groups usage. Different currencies are always in different rows.
type Query struct {
	From   string `json:"from"`             // the first day, in DayLayout
	To     string `json:"to"`               // the last day
	Tenant string `json:"tenant,omitempty"` // empty: all
	Model  string `json:"model,omitempty"`  // empty: all

	ByDay    bool `json:"by_day,omitempty"`
	ByMonth  bool `json:"by_month,omitempty"` // has no effect with ByDay
	ByTenant bool `json:"by_tenant,omitempty"`
	ByModel  bool `json:"by_model,omitempty"`
}

// group returns the key of the report's row for a sum of one day, and false if the query excludes
// the sum.
func (q *Query) group(k Key) (Key, bool) {
	ok := q.From <= k.Period && k.Period <= q.To && (q.Tenant == "" || q.Tenant == k.Tenant) && (q.Model == "" || q.Model == k.Model)
	switch {
	case q.ByDay:
	case q.ByMonth:
		k = k.month()
	default:
		k.Period = ""
	}
	if !q.ByTenant {
		k.Tenant = ""
	}
	if !q.ByModel {
		k.Model = ""
	}
	return k, ok
}

// sums adds up rows by their keys.
type sums map[Key]Counts

func (s sums) add(k Key, c Counts) { s[k] = s[k].Plus(c) }

// rows returns the sums in the order of period, tenant, model and currency.
func (s sums) rows() []Row {
	keys := slices.SortedFunc(maps.Keys(s), compareKeys)
	rows := make([]Row, len(keys))
	for i, k := range keys {
		rows[i] = Row{k, s[k]}
	}
	return rows
}

func compareKeys(a, b Key) int { return bytes.Compare(a.bytes(), b.bytes()) }

func (s sums) checkSize() error {
	if len(s) <= RowsMax {
		return nil
	}
	return fault.New(fault.TooLarge, "usage.report", "", "the report has more than %d rows", RowsMax).
		WithRemedy("use a shorter range, one tenant, or fewer groups")
}

// report answers a query for one shard.
func (s *shard) report(ctx context.Context, q Query) ([]Row, error) {
	all := sums{}
	add := func(r Row) {
		if k, ok := q.group(r.Key); ok {
			all.add(k, r.Counts)
		}
	}
	// Earlier days are read first and only once. A report over years could otherwise take longer
	// than the time between two folds, and would never end.
	today, err := s.firstOpenDay()
	if err != nil {
		return nil, err
	}
	if err := s.days(ctx, q.Tenant, q.From, min(today, q.To+"\x01"), all, add); err != nil {
		return nil, err
	}
	earlier := all
	err = s.read(ctx, func() error {
		all = sums{}
		return s.days(ctx, q.Tenant, max(today, q.From), q.To+"\x01", all, add)
	}, add)
	if err != nil {
		return nil, err
	}
	for k, counts := range earlier {
		all.add(k, counts)
	}
	return all.rows(), all.checkSize()
}

// firstOpenDay returns the first day whose sums a fold can still change.
func (s *shard) firstOpenDay() (string, error) {
	day := dayOf(s.o.Settled().Add(-time.Hour)) // The hour is for writes whose outcome is unknown.
	err := s.scan(indexPending, s.first(), nil, func(key, value []byte) (bool, error) {
		return false, parsePending(key, value, func(r Row) { day = min(day, r.Period) })
	})
	return day, err
}

// days calls add with the sums of the days from <= day < to, until result has too many rows. With a
// tenant, it skips the rows of the other tenants without reading them.
func (s *shard) days(ctx context.Context, tenant, from, to string, result sums, add func(Row)) error {
	for seek := []byte(from); seek != nil && string(seek) < to; {
		start := seek
		seek = nil
		err := s.sums(indexDays, start, []byte(to), func(r Row) bool {
			switch {
			case tenant == "" || r.Tenant == tenant:
				add(r)
			case r.Tenant < tenant:
				seek = []byte(r.Period + "\x00" + tenant + "\x00")
			default:
				seek = []byte(r.Period + "\x01")
			}
			return seek == nil && len(result) <= RowsMax && ctx.Err() == nil
		})
		if err != nil {
			return err
		}
	}
	if ctx.Err() != nil {
		return fault.New(fault.Timeout, "usage.report", "", "%w", context.Cause(ctx))
	}
	return result.checkSize()
}

// totalsQuery asks for the usage of tenants on one day and in its month.
type totalsQuery struct {
	Day     string   `json:"day"`
	Tenants []string `json:"tenants"`
}

// totals answers a totalsQuery for one shard. The rows have no model.
func (s *shard) totals(ctx context.Context, q totalsQuery) ([]Row, error) {
	s.polled.Store(true)
	day := Key{Period: q.Day}
	periods := []string{day.Period, day.month().Period}
	wanted := make(map[string]bool, len(q.Tenants))
	for _, tenant := range q.Tenants {
		wanted[tenant] = true
	}
	var all sums
	add := func(r Row) bool {
		if r.Model = ""; wanted[r.Tenant] && slices.Contains(periods, r.Period) {
			all.add(r.Key, r.Counts)
		}
		return true
	}
	err := s.read(ctx, func() error {
		all = sums{}
		for _, period := range periods {
			prefix := period
			if len(q.Tenants) == 1 {
				prefix += "\x00" + q.Tenants[0]
			}
			if err := s.sums(indexPeriods, []byte(prefix+"\x00"), []byte(prefix+"\x01"), add); err != nil {
				return err
			}
		}
		return nil
	}, func(r Row) {
		add(r)
		add(Row{r.month(), r.Counts})
	})
	return all.rows(), err
}

// dayOf returns the day of a time, in UTC.
func dayOf(t time.Time) string { return t.UTC().Format(DayLayout) }
