package session

import (
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestSessionsOfAKeyAreBounded(t *testing.T) {
	now := time.Unix(1e9, 0)
	var st state
	apply := func(c change) {
		var err error
		st, err = st.apply(event{Change: c, At: now})
		require.NoError(t, err)
	}
	for i := range PerKeyMax + 2 {
		apply(change{Add: &Session{ID: strconv.Itoa(i), ExpiresAt: now.Add(time.Hour)}})
	}
	require.Len(t, st.Sessions, PerKeyMax)
	require.Equal(t, "2", st.Sessions[0].ID, "the oldest sessions end")

	before := st
	apply(change{Remove: "2"})
	require.Equal(t, "3", st.Sessions[0].ID)
	require.Equal(t, "2", before.Sessions[0].ID, "an earlier state does not change")

	now = now.Add(time.Hour)
	apply(change{Add: &Session{ID: "new", ExpiresAt: now.Add(time.Hour)}})
	require.Len(t, st.Sessions, 1, "expired sessions are removed")
}
