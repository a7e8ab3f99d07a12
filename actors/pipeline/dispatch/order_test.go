package dispatch

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestDivide: of which shard how many are asked. Places are in milliseconds before now.
func TestDivide(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	type shard struct {
		before []int
		more   bool
		remote bool
		passed int
	}
	near := func(before ...int) shard { return shard{before: before} }
	many := []int{99, 80, 70, 60, 50, 40, 30, 9, 8, 7}
	for name, c := range map[string]struct {
		shards []shard
		works  int
		spare  int
		want   []int
		claims int
	}{
		"the first come, wherever they are":       {[]shard{near(900, 100), near(800, 700), near(600)}, 3, 9, []int{1, 2, 0}, 2},
		"no claims to spare: one takes them all":  {[]shard{near(900, 100, 50), near(800, 700), near(600)}, 3, 0, []int{3, 0, 0}, 1},
		"one to spare":                            {[]shard{near(900, 100, 50), near(800, 70), near(600)}, 3, 1, []int{2, 1, 0}, 2},
		"what claimMin allows costs nothing more": {[]shard{near(many...), near(98, 10)}, 9, 0, []int{7, 2}, 2},
		"it goes on where a shard has no more":    {[]shard{near(900), near(800), near(600, 500)}, 4, 0, []int{1, 1, 2}, 3},
		"nothing is known to be there":            {[]shard{near(), near()}, 8, 0, []int{4, 4}, 0},
		"what may be there, before what is not":   {[]shard{near(900), {more: true, remote: true}}, 8, 0, []int{1, 7}, 2},
		"another node's, a little older":          {[]shard{near(100), {before: []int{109}, remote: true}}, 1, 9, []int{1, 0}, 1},
		"another node's, older":                   {[]shard{near(100), {before: []int{111}, remote: true}}, 1, 9, []int{0, 1}, 1},
		"an older node says nothing":              {[]shard{near(100), {more: true, remote: true, passed: passMax - 1}}, 1, 9, []int{1, 0}, 1},
		"and has its turn":                        {[]shard{near(100), {more: true, remote: true, passed: passMax}}, 1, 9, []int{0, 1}, 1},
		"all say nothing: they take turns":        {[]shard{{more: true, passed: 1}, {more: true, passed: 2}, {more: true}}, 16, 0, []int{8, 8, 0}, 2},
		"more than one claim takes":               {[]shard{{more: true}, {more: true}}, 3 * claimMax, 0, []int{claimMax, claimMax}, 2},
	} {
		t.Run(name, func(t *testing.T) {
			var stands []*stand
			for _, s := range c.shards {
				x := &stand{hint: &hint{queue: &shelf{near: !s.remote}, passed: s.passed}, more: s.more}
				for _, ms := range s.before {
					x.places = append(x.places, now.Add(-time.Duration(ms)*time.Millisecond))
				}
				stands = append(stands, x)
			}
			require.Equal(t, c.claims, divide(stands, c.works, c.spare, now), "claims")
			var got []int
			for _, s := range stands {
				got = append(got, s.n)
			}
			require.Equal(t, c.want, got)
		})
	}
}
