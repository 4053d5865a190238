package declare

import (
	"bytes"
	"io"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func read(text []byte) (*declaration, error) {
	cmd := &cobra.Command{}
	cmd.SetIn(bytes.NewReader(text))
	cmd.SetErr(io.Discard)
	return readFiles(cmd, []string{"SECRET=5f0c1e7a9b3d4c68", "N=4"}, []string{"-"})
}

func TestWhatAScopeCovers(t *testing.T) {
	s, err := parseScope([]string{"shop-*", "shop", "topic:orders*", "Group:billing"})
	if err != nil {
		t.Fatal(err)
	}
	for subject, want := range map[string]bool{
		"Topic:shop-a": true, "Group:shop-": true, "User:shop": true, "User:shopper": false, "Topic:Shop-a": false, "Topic:orders2": true,
		"User:orders": false, "Topic:billing": false, "Topic:%DLQ%billing": true, "Topic:%RETRY%shop-a": true, "Topic:%DLQ%orders": false,
	} {
		if s.has(subject) != want {
			t.Errorf("%s is in the scope: %t, want %t", subject, !want, want)
		}
	}
}

func TestEachDocumentManagesOnlyItsKindsInItsScope(t *testing.T) {
	d, err := read([]byte("%YAML 1.2\n---\nx-none: 1\n---\nscope: shop-*\n---\ntopic: []\n---\nscope: bank-*\nuser: []\n---\ngroup: []"))
	if err != nil {
		t.Fatal(err)
	}
	for kind, managed := range map[string]string{kindTopic: "shop-a", kindUser: "bank-a", kindGroup: "bank-a", kindQuota: ""} {
		for _, name := range []string{"shop-a", "bank-a"} {
			if got := d.manages[kind].has("Topic:" + name); got != (name == managed) {
				t.Errorf("%s %s is managed: %t", kind, name, got)
			}
		}
	}
}

func TestRefusedFiles(t *testing.T) {
	for text, want := range map[string]string{
		"{scope: [], topic: []}":                                                      "it is empty",
		"{scope: '', topic: []}":                                                      "no name can match",
		"{scope: 'a-*, b-*', topic: []}":                                              "no name can match",
		"{scope: '*-shop', topic: []}":                                                "no name can match",
		"{scope: 'Queue:a', topic: []}":                                               "is not User:NAME",
		"scope: a*":                                                                   "declares no",
		"{scope: a*, topic: [{name: b}]}":                                             "topic b is outside the scope",
		"{scope: 'Topic:a', group: [{name: a}]}":                                      "group a is outside the scope",
		"{scope: a*, user: [{name: b}]}":                                              "user b is outside the scope",
		"{scope: a*, quota: [{subject: 'User:b', send_messages: 1}]}":                 "quota User:b is outside the scope",
		"{scope: a*, broker_config: []}":                                              "needs a file without a scope",
		"topic: []\n---\n{scope: a*, group: []}":                                      "give all a scope, or none",
		"topic: [{name: a}]\n---\ntopic: [{name: a}]":                                 "declared twice",
		"defaults: &d {queues: 2}\ntopic: [{<<: *d, name: a}]":                        "begins with x-",
		"group: [{name: g, start: 2h}]":                                               "depends on when",
		"group: [{name: g, attributes: {lite.sub.wildcard: true}}]":                   "with the key lite_mode",
		"topic: [{name: a, retension: 1d}]":                                           `did you mean "retention"`,
		"topic: [{name: a, compacted: maybe}]":                                        "compacted: use true or false",
		"topic: [{<<: 1, name: a}]":                                                   "needs a mapping",
		"group: [{name: g, pop: [{topic: a}, {topic: a}]}]":                           "listed twice",
		"broker_config: [{key: authorizationEnabled, value: 1}]":                      "true or false",
		"broker_config: [{key: authorizationEnabled, value: true, broker_groups: a}]": "whole cluster",
		"{scope: '*', kv: []}":                                                        "needs a file without a scope",
		"kv: [{namespace: a, key: b}]":                                                "needs one",
		"user: [{name: a, password_hash: abc}]":                                       "export --passwords",
		"topic: [{name: '%DLQ%a', compacted: true}]":                                  "cannot be ordered",
		"quota: [{subject: 'Topic:a*', send_messages: 1}]":                            "matches nothing",
		"broker_config: [{key: deleteWhen, value: \"1\\nfileReservedTime=1\"}]":       "one line",
	} {
		if _, err := read([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}

// FuzzFile checks that no file makes apply panic, take much memory or stack, or print a long message.
func FuzzFile(f *testing.F) {
	for _, seed := range []string{
		"scope: [shop*]\nx-a: &a {queues: ${N}, retention: 1d}\ntopic:\n  - {<<: [*a], name: shop-a, attributes: {queue.type: SimpleCQ}}\n---\n" +
			"group:\n  - {name: shop-g, start: 2025-01-31 14:00:00 +08:00, pop: [{topic: shop-a, share_queues: -1}]}\n---\n",
		"kv: [{namespace: a, key: b, value: \"\\u0001\"}]\nuser: [{name: u, password_hash: 00ff}]\ntopic: [{name: '%DLQ%g', layout: {g0: 1}}]",
		`{"user": [{"name": "u", "password": "${SECRET}", "rule": [{"resource": "Topic:a*", "allow": ["pub"], "from": "10.0.0.0/8"}]}]}`,
		"topic \"a\" {\n  layout = {g0 = 1 + 2}\n}\nquota \"Topic:a\" { send_bytes = \"1MiB/s\" }\nbroker_config \"deleteWhen\" { value = <<E\n04\nE\n}\n",
		`group = [for i, g in ["a", "b"][*] : {name = "%{for c in [1, 2]}${(g)}%{endfor}", ordered = i > 0 ? true : !true} if i < 1e1]`,
	} {
		f.Add([]byte(seed))
	}
	defer debug.SetMaxStack(debug.SetMaxStack(64 << 20))
	f.Fuzz(func(t *testing.T, text []byte) {
		if bytes.Contains(text, []byte("_file")) {
			t.Skip("it would open other files")
		}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		if _, err := read(text); err != nil && len(err.Error()) > 200_000 {
			t.Errorf("the error has %d bytes", len(err.Error()))
		}
		runtime.ReadMemStats(&after)
		if allocated := after.TotalAlloc - before.TotalAlloc; allocated > 1<<30 {
			t.Errorf("%d MiB were allocated", allocated>>20)
		}
	})
}
