package client

import (
	"context"
	"io"
	"net/http"
	"net/url"
)

// Report returns the report of a task. format is html, md, docx or json. The error is a Conflict if
// the report is not finished, and NotFound if the task is not a report.
func (c *Client) Report(ctx context.Context, id, format string) (content []byte, err error) {
	const op = "client.report"
	path := c.ofTenant(taskPath(id, "/report?format="+url.QueryEscape(format)))
	err = c.repeat(ctx, 0, func(ctx context.Context, base string) error {
		resp, err := c.send(ctx, base, op, http.MethodGet, path, "", nil)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if content, err = io.ReadAll(resp.Body); err != nil {
			return away(ctx, base, op, err)
		}
		return nil
	})
	return content, err
}
