package command

import "regexp"

// rewrites replace the wording of Go's libraries, and the repetition that wrapping adds, in this order. They work on
// text because many errors reach a command as text: in an admin port's answer, in a broker's remark, or in a list of
// nodes that did not answer.
var rewrites = []struct {
	pattern     *regexp.Regexp
	replacement string
}{
	// Connections.
	{regexp.MustCompile(`\b(?:Get|Post|Put|Delete) "https?://[^"]*": `), ""},
	{regexp.MustCompile(`rpc error: code = \w+ desc = `), ""},
	{regexp.MustCompile(`(?:request \d+ to \S+: )?request not sent: dial (\S+): (?:dial tcp(?: \S+)?: )?(?:connect: )?`), "cannot connect to $1: "},
	{regexp.MustCompile(`(admin port \S+): dial tcp(?: \S+)?: (?:connect: )?`), "$1: "},
	{regexp.MustCompile(`dial tcp (\S+): (?:connect: )?`), "cannot connect to $1: "},
	{regexp.MustCompile(`(?:dial tcp: )?lookup (\S+?)(?: on \S+)?: `), "cannot resolve $1: "},
	{regexp.MustCompile(`listen tcp (\S+): bind: `), "cannot listen on $1: "},
	{regexp.MustCompile(`(?:read|write) tcp \S+->\S+: (?:read: |write: )?`), ""},
	{regexp.MustCompile(`request \d+ to (\S+): `), "request to $1: "},
	// Timeouts and signals.
	{regexp.MustCompile(`(no response in time): context deadline exceeded`), "$1"},
	{regexp.MustCompile(`context deadline exceeded(?: \(Client\.Timeout[^)]*\))?|i/o timeout`), "timed out"},
	{regexp.MustCompile(`context canceled`), "interrupted"},
	// Files and formats.
	{regexp.MustCompile(`(?m): (?:unexpected )?EOF$`), ": unexpected end of data"},
	{regexp.MustCompile(`json: cannot unmarshal (\w+).* into Go .*`), "unexpected $1 in the JSON"},
	{regexp.MustCompile(`required flag\(s\) "([\w-]+)" not set`), "missing flag --$1"},
}

// Readable returns an error's text as it is shown to a user, without Go's internal terms.
func Readable(text string) string {
	for _, r := range rewrites {
		text = r.pattern.ReplaceAllString(text, r.replacement)
	}
	return text
}
