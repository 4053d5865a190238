package console

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"strings"
)

// startedCheck is the name of the check that fails until a process has become ready for the first time.
const startedCheck = "started"

// startChecks returns a failed check while the start of a member, or for "" of a process without members, waits.
func startChecks(starting func(group string) error, group string) []check {
	if starting == nil {
		return nil
	}
	if err := starting(group); err != nil {
		return []check{{strings.TrimSpace(group + " " + startedCheck), false, strings.ReplaceAll(err.Error(), "\n", "; ")}}
	}
	return nil
}

// IsStarting reports whether the member of a broker group has yet to become ready for the first time.
func (c Client) IsStarting(ctx context.Context, group string) (bool, error) {
	resp, err := sendRequest(ctx, c, http.MethodGet, "/readyz?group="+url.QueryEscape(group), nil)
	if err != nil {
		return false, err
	}
	defer resp.Body.Close()
	failed, err := io.ReadAll(io.LimitReader(resp.Body, answerBytesMax))
	return strings.Contains(string(failed), "[-] "+group+" "+startedCheck+":"), err
}
