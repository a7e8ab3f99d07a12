package egress

import (
	"errors"
	"fmt"
	"net/url"
	"strings"
)

// ParseURL reads a data_url and the character set that it names after #charset=. Users paste file
// names without escaping them. Therefore #, ? and a % without two hex digits are characters of the
// name in a file URL. A suffix in the form of a query (?v=2) is not part of the name.
func ParseURL(raw string) (u *url.URL, charset string, err error) {
	if strings.TrimSpace(raw) != raw {
		return nil, "", fmt.Errorf("starts or ends with a space: remove it")
	}
	if at := strings.LastIndex(raw, "#charset="); at >= 0 {
		raw, charset = raw[:at], raw[at+len("#charset="):]
	}
	scheme, rest, found := strings.Cut(raw, ":")
	if !found || !strings.EqualFold(scheme, "file") {
		if u, err = url.Parse(raw); err != nil {
			err = fmt.Errorf("is not a valid URL: %w", cause(err))
		}
		return u, charset, err
	}
	host, path := "", rest
	if after, ok := strings.CutPrefix(rest, "//"); ok {
		host, path, _ = strings.Cut(after, "/")
		path = "/" + path
	}
	if at := strings.LastIndexByte(path, '?'); at >= 0 && strings.Contains(path[at:], "=") {
		path = path[:at]
	}
	u, err = url.Parse("file://" + host)
	if err != nil {
		return nil, "", fmt.Errorf("is not a valid URL: %w", cause(err))
	}
	u.Path = unescape(path)
	return u, charset, nil
}

// cause is an error of url.Parse without the URL, which may have a password.
func cause(err error) error {
	if e, ok := errors.AsType[*url.Error](err); ok {
		err = e.Err
	}
	if _, ok := errors.AsType[url.EscapeError](err); ok {
		return fmt.Errorf("%w: use %%25 for a percent sign", err)
	}
	return err
}

// unescape replaces %XX, and leaves every other % as it is.
func unescape(path string) string {
	var b strings.Builder
	for i := 0; i < len(path); i++ {
		if path[i] == '%' && i+2 < len(path) {
			if c, err := url.PathUnescape(path[i : i+3]); err == nil {
				b.WriteString(c)
				i += 2
				continue
			}
		}
		b.WriteByte(path[i])
	}
	return b.String()
}
