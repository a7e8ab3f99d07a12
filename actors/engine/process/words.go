package process

import (
	"strconv"
	"strings"

	"github.com/open-autoglm/autoglm/actors/engine"
)

// linesShown is how much of a worker's last words an error has.
const linesShown = 3

// said is the end of an error about a worker that spoke before it ended.
func said(text string) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	if lines[0] == "" {
		return ""
	}
	lines = lines[max(0, len(lines)-linesShown):]
	for i, line := range lines {
		if msg, why := logged(line); why != "" {
			lines[i] = msg + ": " + cause(why)
		} else if msg != "" {
			lines[i] = msg
		}
	}
	return "; it said: " + engine.Shorten(strings.Join(lines, " | "))
}

// refusal is why a glm-worker will not have its model, whoever starts it again; empty: it did not say so.
func refusal(text string) (why string) {
	for line := range strings.Lines(text) {
		if _, err := logged(strings.TrimSpace(line)); strings.HasPrefix(err, refused) {
			why = cause(err)
		}
	}
	return why
}

// refused begins the error of a glm-worker that another start would meet again.
const refused = "refused: "

// cause is a glm-worker's error without what is for programs.
func cause(err string) string {
	return strings.TrimPrefix(strings.TrimPrefix(err, refused), "gguf.check ")
}

// logged returns what a line of a glm-worker's log says, and its error; nothing of a line that is of no such log.
func logged(line string) (msg, err string) {
	if !strings.HasPrefix(line, "time=") {
		return "", ""
	}
	for line != "" {
		key, rest, ok := strings.Cut(line, "=")
		if !ok {
			return "", ""
		}
		value, _, _ := strings.Cut(rest, " ")
		after := rest[len(value):]
		if quoted, bad := strconv.QuotedPrefix(rest); bad == nil {
			value, _ = strconv.Unquote(quoted) // it is a prefix that is well quoted
			after = rest[len(quoted):]
		}
		switch key {
		case "msg":
			msg = value
		case "error":
			err = value
		}
		line = strings.TrimPrefix(after, " ")
	}
	return msg, err
}
