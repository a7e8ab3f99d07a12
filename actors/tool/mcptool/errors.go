package mcptool

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/modelcontextprotocol/go-sdk/jsonrpc"

	"github.com/open-autoglm/autoglm/actors/outbound/backoff"
	"github.com/open-autoglm/autoglm/actors/tool"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	errorTextMax = 2000 // bytes

	// codeRejected is the code that the SDK gives to a request that its transport did not deliver.
	codeRejected = -32005
)

var (
	errTooLarge = fmt.Errorf("a message of the MCP server exceeds the limit of %d bytes", messageMax)
	errRedirect = errors.New("the MCP server redirects to another host, with another method, or too often")
)

// fault returns an error with no secrets in the values of args. It wraps none of them, because a
// wrapped error would still have the secrets.
func (s *server) fault(kind fault.Kind, format string, args ...any) *fault.Error {
	values := slices.Clone(args)
	for i, value := range values {
		if _, isNumber := value.(int); !isNumber {
			values[i] = s.secrets.message(fmt.Sprint(value))
		}
	}
	text := fmt.Sprintf(format, values...)
	if len(text) > errorTextMax {
		text = text[:errorTextMax] + "…"
	}
	// With a cause, the key is shown as a subject ("orders: …") instead of as an invalid field.
	return tool.Fault(kind, s.name, "%w", errors.New(strings.ToValidUTF8(text, "")))
}

// classify gives the error of a request the kind that decides about a retry. response is the last
// HTTP response to the request, or nil.
func (s *server) classify(err error, response *httpResponse) error {
	rpc, answered := errors.AsType[*jsonrpc.Error](err)
	answered = answered && rpc.Code != codeRejected
	switch {
	case errors.Is(err, errTooLarge), answered && rpc.Message == errTooLarge.Error():
		return tool.Fault(fault.TooLarge, s.name, "%w", errTooLarge).WithRemedy("reduce the tool's output")
	case errors.Is(err, errListTooLong):
		return tool.Fault(fault.TooLarge, s.name, "%w", errListTooLong)
	case errors.Is(err, errRedirect):
		return tool.Fault(fault.Refused, s.name, "%w", errRedirect).
			WithRemedy("ask the operator to put the final URL into tools.mcp_servers.%s.url", s.name)
	case errors.Is(err, context.DeadlineExceeded):
		return s.fault(fault.Timeout, "the MCP server did not respond in time")
	case response != nil && response.status >= 300 && !(answered && response.explainedByBody()):
		return s.statusFault(response)
	case answered && rpc.Code == jsonrpc.CodeInternalError:
		return s.fault(fault.Unavailable, "the MCP server failed: %s", rpc.Message)
	case answered:
		return s.fault(fault.Invalid, "the MCP server refused the request: %s", rpc.Message)
	}
	if withURL, ok := errors.AsType[*url.Error](err); ok {
		err = withURL.Err
	}
	return s.fault(fault.Unavailable, "the request to the MCP server failed: %s", err)
}

// explainedByBody tells whether a JSON-RPC error in the body says more than the status.
func (r *httpResponse) explainedByBody() bool {
	return !r.sessionExpired && (r.status == http.StatusBadRequest || r.status == http.StatusNotFound)
}

func (s *server) statusFault(r *httpResponse) error {
	answer := func(kind fault.Kind) *fault.Error {
		return s.fault(kind, "the MCP server answered %d %s", r.status, http.StatusText(r.status))
	}
	switch {
	case r.status == http.StatusTooManyRequests || r.status == http.StatusServiceUnavailable:
		return backoff.Asked(answer(fault.Overloaded), r.retryAfter)
	case r.status >= 500 || r.status == http.StatusRequestTimeout || r.sessionExpired:
		return answer(fault.Unavailable)
	case r.status == http.StatusUnauthorized || r.status == http.StatusForbidden:
		return answer(fault.Refused).WithRemedy("ask the operator to check tools.mcp_servers.%s.headers", s.name)
	case r.status == http.StatusRequestEntityTooLarge:
		return answer(fault.TooLarge).WithRemedy("use shorter arguments")
	}
	return answer(fault.Invalid).WithRemedy("ask the operator to check that tools.mcp_servers.%s.url serves streamable HTTP", s.name)
}
