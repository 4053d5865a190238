package convert

import (
	"encoding/json"
	"errors"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/config"
)

// isProxyFile reports whether a file is the rmq-proxy.json of RocketMQ's proxy.
func isProxyFile(in File) bool {
	return config.Format(in.Name) == "json" || strings.HasPrefix(strings.TrimSpace(config.PlainText(in.Text)), "{")
}

// RocketMQ reads the file with fastjson, which accepts comments and trailing commas, and ignores the case, hyphens and
// underscores of a key.
var (
	stringOrComment = regexp.MustCompile(`"(\\.|[^"\\])*"|//.*|/\*(?s:.*?)\*/`)
	stringOrComma   = regexp.MustCompile(`"(\\.|[^"\\])*"|,\s*[]}]`)

	proxySwitches = []string{"authenticationEnabled", "authorizationEnabled", "aclEnable", "enableACL", "tlsTestModeEnable"}
	proxyKeys     = append([]string{"namesrvAddr", "grpcServerPort", "remotingListenPort", "remotingAccessAddr", "proxyMode",
		"tlsCertPath", "tlsKeyPath", "initAuthenticationUser"}, proxySwitches...)
)

// strictJSON removes comments and trailing commas, and keeps the numbers of the lines.
func strictJSON(text string) string {
	text = stringOrComment.ReplaceAllStringFunc(text, func(match string) string {
		if match[0] == '"' {
			return match
		}
		return " " + strings.Repeat("\n", strings.Count(match, "\n"))
	})
	return stringOrComma.ReplaceAllStringFunc(text, func(match string) string { return strings.TrimPrefix(match, ",") })
}

// proxyKey returns the usual spelling of a key that has an effect.
func proxyKey(key string) string {
	plain := strings.NewReplacer("_", "", "-", "").Replace(strings.TrimSpace(key))
	if i := slices.IndexFunc(proxyKeys, func(known string) bool { return strings.EqualFold(known, plain) }); i >= 0 {
		return proxyKeys[i]
	}
	return key
}

// readProxy reads the members of the file's JSON object as entries.
func (c *conversion) readProxy(in File, number int) *file {
	f, text := &file{name: in.Name, number: number}, strictJSON(config.PlainText(in.Text))
	lineAt := func(offset int) int { return 1 + strings.Count(text[:max(offset, 0)], "\n") }
	var members map[string]json.RawMessage
	if err := json.Unmarshal([]byte(text), &members); err != nil && strings.TrimSpace(text) != "" {
		p := config.Problem{
			Origin:  in.Name,
			Message: "the proxy's file is not a JSON object",
			Hint:    "check its commas, quotes and spaces",
		}
		if syntax, ok := errors.AsType[*json.SyntaxError](err); ok { // its text could quote a password
			p.Origin = (&entry{file: f, line: lineAt(int(syntax.Offset))}).place()
		}
		c.problems = append(c.problems, p)
	}

	for _, key := range slices.Sorted(maps.Keys(members)) {
		e := entry{file: f, key: proxyKey(key), value: string(members[key]), line: lineAt(strings.Index(text, `"`+key+`"`))}
		if e.value == "null" {
			continue
		}
		_ = json.Unmarshal(members[key], &e.value) // a value that is not a string stays as it is written
		if slices.Contains(proxySwitches, e.key) { // a guess could leave the broker open
			if e.value = strings.ToLower(e.value); e.value != "true" && e.value != "false" {
				c.problem(&e, "write true or false", "")
			}
		}
		f.add(e)
	}
	return f
}

var proxySettings = []setting{
	{"grpcServerPort", false, "grpc.listen", func(port string) (string, error) { return ":" + port, nil }},
	{"namesrvAddr", false, "namesrv.addrs", nil},
}

// proxyTLS counts only outside the proxy's test mode, in which it makes a certificate of its own.
var proxyTLS = []setting{{"tlsCertPath", false, "tls.cert_file", nil}, {"tlsKeyPath", false, "tls.key_file", nil}}

var proxyGone = map[string]string{
	"rocketMQClusterName":        "the brokers name the cluster",
	"proxyMode":                  "every broker serves gRPC, and raftmq proxy does so alone",
	"remotingListenPort":         "remoting clients connect to the NameServers and brokers, or to raftmq proxy --remoting-listen",
	"remotingAccessAddr":         "only a proxy uses it, as --remoting-advertise, and it must be a host that clients can dial",
	"maxMessageSize":             "the brokers' limit applies to gRPC clients too",
	"useEndpointPortFromRequest": "routes always have the address that the client has used",
}

// takeProxies takes over the keys of the proxies' files. The brokers' files, which are taken later, override them.
func (c *conversion) takeProxies() {
	taken := proxySettings
	if e := c.agreed(c.proxies, "tlsTestModeEnable"); e != nil && e.value == "false" {
		taken = slices.Concat(taken, proxyTLS)
	}
	for _, s := range taken {
		c.set(&c.config, &s, c.agreed(c.proxies, s.theirs))
	}
	for _, f := range c.proxies {
		for i := range f.entries {
			switch e := &f.entries[i]; {
			case slices.ContainsFunc(taken, func(s setting) bool { return s.theirs == e.key }):
			case proxyGone[e.key] != "":
				c.remark(e, "left out: "+proxyGone[e.key])
			default:
				c.remark(e, whyGone(e.key))
			}
		}
	}
}
