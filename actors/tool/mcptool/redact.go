package mcptool

import (
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/tool"
)

const (
	hidden = "(hidden)"

	// secretMin is the length in bytes from which a value is hidden. Shorter values are common
	// words and numbers, like "true".
	secretMin = 6
)

// secretName matches the names of variables, headers, flags and parameters that hold credentials.
var secretName = regexp.MustCompile(`(?i)(key|token|secret|_pat|pass(word|wd|phrase)?|auth(orization)?|credential|cookie)s?($|[^a-z])`)

// redactor removes the operator's secrets from what a server says. Messages lose every configured
// value that may be a secret. Outputs lose only credentials, because a value like a time zone or
// the address of a site can be a correct part of an output.
type redactor struct{ messages, outputs *strings.Replacer }

func newRedactor(config *tool.MCPServer) redactor {
	var values, credentials []string
	add := func(name, value string) {
		if _, err := os.Stat(value); err == nil && filepath.IsAbs(value) {
			return // The name of a file is no secret.
		}
		forms := append(strings.Split(value, "\n"), value)
		if words := strings.Fields(value); len(words) == 2 { // like "Bearer TOKEN"
			forms = append(forms, words[1])
		}
		values = append(values, forms...)
		if secretName.MatchString(name) {
			credentials = append(credentials, forms...)
		}
		if u, err := url.Parse(value); err == nil {
			password, _ := u.User.Password()
			_, encoded, _ := strings.Cut(u.User.String(), ":")
			credentials = append(credentials, password, encoded)
		}
	}
	for _, named := range []map[string]string{config.Env, config.Headers, config.Variables} {
		for name, value := range named {
			add(name, value)
		}
	}
	flag := ""
	for _, arg := range config.Args {
		if name, value, _ := strings.Cut(arg, "="); strings.HasPrefix(arg, "-") || secretName.MatchString(name) && value != "" {
			add(name, value)
		} else {
			add(flag, arg)
		}
		if flag = ""; strings.HasPrefix(arg, "-") && !strings.Contains(arg, "=") {
			flag = arg
		}
	}
	if u, err := url.Parse(config.URL); err == nil {
		values = append(values, u.RequestURI(), u.Path)
		for name, list := range u.Query() {
			for _, value := range list {
				add(name, value)
			}
		}
	}
	return redactor{messages: replacerOf(append(values, credentials...)), outputs: replacerOf(credentials)}
}

// replacerOf hides each secret, also where it is escaped for JSON or for a URL.
func replacerOf(secrets []string) *strings.Replacer {
	var forms, pairs []string
	for _, s := range secrets {
		if len(s) >= secretMin {
			quoted := jsonOf(s)
			forms = append(forms, s, quoted[1:len(quoted)-1], url.QueryEscape(s))
		}
	}
	slices.SortFunc(forms, func(a, b string) int { return len(b) - len(a) }) // One secret may start with another.
	for _, form := range forms {
		pairs = append(pairs, form, hidden)
	}
	return strings.NewReplacer(pairs...)
}

func (r redactor) message(text string) string { return r.messages.Replace(text) }
func (r redactor) output(text string) string  { return r.outputs.Replace(text) }
