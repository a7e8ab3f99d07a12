package textio

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFormulasAreEscaped(t *testing.T) {
	for _, text := range []string{"", "a=b", "-", "-2.5e-7", "+1", "-1,234.50 €", "-5%", "+49 (30) 123-4", "\tx"} {
		require.Equal(t, text, EscapeFormula(text))
		require.Equal(t, text, EscapeCall(text))
	}
	for _, text := range []string{"=1", " =1", "\t=1", "\r\n=1", "＝1", "@SUM(1)", "-1+cmd|x!A0", "+f(1)"} {
		require.Equal(t, "'"+text, EscapeFormula(text))
		require.Equal(t, "'"+text, EscapeCall(text))
	}
	for _, text := range []string{"@name", "- item"} {
		require.Equal(t, "'"+text, EscapeFormula(text))
		require.Equal(t, text, EscapeCall(text))
	}
}
