package dest

import (
	"context"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/open-autoglm/autoglm/actors/sink/sinkactor"
)

// charset knows of characters beyond ASCII whether a database's encoding lacks them. A database in UTF-8 lacks none, and its charset stays empty.
type charset map[rune]bool

// escape writes each character that is lacking as JSON does: \u96ea, two of them beyond U+FFFF. So nothing is lost, two task ids never become
// one, and a text that is JSON stays the same JSON.
func (c charset) escape(s string) string {
	if len(c) == 0 || !strings.ContainsFunc(s, func(r rune) bool { return c[r] }) {
		return s
	}
	var b strings.Builder
	for _, r := range s {
		switch {
		case !c[r]:
			b.WriteRune(r)
		case r > 0xFFFF:
			high, low := utf16.EncodeRune(r)
			fmt.Fprintf(&b, `\u%04x\u%04x`, high, low)
		default:
			fmt.Fprintf(&b, `\u%04x`, r)
		}
	}
	return b.String()
}

// unknown returns the characters beyond ASCII of a batch that c does not know, in order.
func (c charset) unknown(batch []sinkactor.Item) []rune {
	found := map[rune]bool{}
	for i := range batch {
		for _, col := range columns {
			s, _ := col.value(&batch[i].Row).(string)
			for _, r := range s {
				if _, known := c[r]; r >= utf8.RuneSelf && !known {
					found[r] = true
				}
			}
		}
	}
	all := make([]rune, 0, len(found))
	for r := range found {
		all = append(all, r)
	}
	slices.Sort(all)
	return all
}

// probe is a script that finds out which of some characters the database's encoding lacks. Only the server knows: its tables differ from those of
// Unicode. An exception that is caught leaves no error in the server's log.
const probe = `DO $probe$
DECLARE
	c text;
	lacking text := '';
BEGIN
	FOREACH c IN ARRAY string_to_array('%s', ' ') LOOP
		BEGIN
			PERFORM convert(decode(c, 'hex'), 'UTF8', getdatabaseencoding());
		EXCEPTION WHEN untranslatable_character THEN
			lacking := lacking || c || ' ';
		END;
	END LOOP;
	PERFORM set_config('autoglm.lacking', lacking, true);
END
$probe$;
SELECT current_setting('autoglm.lacking')`

// learn asks the database about the characters.
func (c charset) learn(ctx context.Context, conn *pgconn.PgConn, runes []rune) error {
	if len(runes) == 0 {
		return nil
	}
	asked := make([]string, len(runes))
	for i, r := range runes {
		asked[i] = hex.EncodeToString([]byte(string(r)))
	}
	results, err := conn.Exec(ctx, fmt.Sprintf(probe, strings.Join(asked, " "))).ReadAll()
	if err != nil {
		return fmt.Errorf("which characters its encoding lacks is not known: %w", err)
	}
	lacking := string(results[len(results)-1].Rows[0][0])
	for i, r := range runes {
		c[r] = strings.Contains(lacking, asked[i]+" ")
	}
	return nil
}
