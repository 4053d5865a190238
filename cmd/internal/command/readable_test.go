package command

import "testing"

func TestReadable(t *testing.T) {
	for text, want := range map[string]string{
		"request 106 to a:1: request not sent: dial a:1: dial tcp 10.0.0.1:1: connect: connection refused": "cannot connect to a:1: connection refused",
		"request not sent: dial a:1: dial tcp: lookup a on 10.0.0.2:53: no such host":                      "cannot connect to a:1: cannot resolve a: no such host",
		"request not sent: dial [::1]:1: context deadline exceeded":                                        "cannot connect to [::1]:1: timed out",
		"request 106 to a:1: no response in time: context deadline exceeded":                               "request to a:1: no response in time",
		`admin port a:1: Get "http://a:1/v1/status": dial tcp a:1: i/o timeout`:                            "admin port a:1: timed out",
		"connection closed: read tcp a:2->a:1: read: connection reset by peer":                             "connection closed: connection reset by peer",

		"client port: listen tcp :1: bind: address already in use":           "client port: cannot listen on :1: address already in use",
		"a: not a bench report: unexpected EOF\nnext line":                   "a: not a bench report: unexpected end of data\nnext line",
		"a: json: cannot unmarshal array into Go value of type bench.Report": "a: unexpected array in the JSON",
		`required flag(s) "config" not set`:                                  "missing flag --config",
		"there is no such topic: EOF_events":                                 "there is no such topic: EOF_events",
	} {
		if got := Readable(text); got != want {
			t.Errorf("%q:\n got %q\nwant %q", text, got, want)
		}
	}
}
