package mcptool

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"

	"github.com/modelcontextprotocol/go-sdk/mcp"
)

// outputOf returns the output of a step. Structured content has precedence, unless the text says
// the same: the text has the server's exact numbers and order of keys.
func outputOf(result *mcp.CallToolResult) string {
	text := textOf(result.Content)
	if result.StructuredContent == nil || repeats(text, result.StructuredContent) {
		return text
	}
	return jsonOf(result.StructuredContent)
}

// repeats tells whether text has the same value as the structured content. The Python SDK wraps a
// value that is no object as {"result": value}.
func repeats(text string, structured any) bool {
	var value any
	isJSON := json.Unmarshal([]byte(text), &value) == nil
	return reflect.DeepEqual(structured, map[string]any{"result": text}) ||
		isJSON && (reflect.DeepEqual(structured, value) || reflect.DeepEqual(structured, map[string]any{"result": value}))
}

// textOf joins the texts of the content with line breaks. Other content is only named.
func textOf(content []mcp.Content) string {
	parts := make([]string, len(content))
	for i, item := range content {
		parts[i] = "[content not included]"
		switch c := item.(type) {
		case *mcp.TextContent:
			parts[i] = c.Text
		case *mcp.ImageContent:
			parts[i] = fmt.Sprintf("[image not included: %s, %d bytes]", c.MIMEType, len(c.Data))
		case *mcp.AudioContent:
			parts[i] = fmt.Sprintf("[audio not included: %s, %d bytes]", c.MIMEType, len(c.Data))
		case *mcp.ResourceLink:
			parts[i] = fmt.Sprintf("[resource not included: %s]", c.URI)
		case *mcp.EmbeddedResource:
			if r := c.Resource; r != nil && r.Blob == nil {
				parts[i] = r.Text
			} else if r != nil {
				parts[i] = fmt.Sprintf("[resource not included: %s, %d bytes]", r.URI, len(r.Blob))
			}
		}
	}
	return strings.Join(parts, "\n")
}

// jsonOf encodes a value without the escapes for HTML.
func jsonOf(v any) string {
	var b strings.Builder
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	_ = e.Encode(v) // All values were decoded from JSON.
	return strings.TrimSuffix(b.String(), "\n")
}
