package access

import (
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func allows(r *Rules, on Resource, action Action) bool {
	on, action = r.Resolve(on, action)
	allowed, _ := r.Decide(on, action, netip.MustParseAddr("10.0.0.9"))
	return allowed
}

// After any sequence of partial updates, the rules decide as RocketMQ 4 does with the latest value of each part, and
// Plain shows those values.
func TestPlainUpdatesDecideLikeRocketMQ4(t *testing.T) {
	names := map[Kind][]string{Topic: {"orders", "news", "%DLQ%billing", "RMQ_SYS_TRACE_TOPIC", "main_REPLY_TOPIC"}, Group: {"billing", "audit"}}
	perm := rapid.SampledFrom([]string{"DENY", "PUB", "SUB", "PUB|SUB"})
	rapid.Check(t, func(t *rapid.T) {
		var rules Rules
		defaults, entries := map[Kind]string{}, map[Kind]map[string]string{}
		draw := func(kind Kind) (byDefault string, list []string) {
			if defaults[kind] == "" || rapid.Bool().Draw(t, "sets the default") {
				byDefault = perm.Draw(t, "default")
				defaults[kind] = byDefault
			}
			if rapid.Bool().Draw(t, "sets the entries") {
				list, entries[kind] = []string{}, map[string]string{}
				for _, name := range rapid.SliceOfN(rapid.SampledFrom(names[kind]), 0, 5).Draw(t, "names") {
					entries[kind][name] = perm.Draw(t, name)
					list = append(list, name+"="+entries[kind][name])
				}
			}
			return byDefault, list
		}
		for range rapid.IntRange(1, 4).Draw(t, "updates") {
			var p PlainPerms
			p.DefaultTopic, p.Topics = draw(Topic)
			p.DefaultGroup, p.Groups = draw(Group)
			var err error
			if rules, err = rules.WithPlain(p, "main"); err != nil {
				t.Fatal(err)
			}
		}
		for _, kind := range []Kind{Topic, Group} {
			byDefault, shown := Plain(rules.Custom, kind)
			if byDefault != defaults[kind] || len(shown) != len(entries[kind]) {
				t.Fatalf("shown as %s %v, want %s %v", byDefault, shown, defaults[kind], entries[kind])
			}
			for _, name := range names[kind] {
				want, named := entries[kind][name]
				if !named {
					want = defaults[kind]
				} else if !slices.Contains(shown, name+"="+want) {
					t.Fatalf("shown as %v, want %s=%s", shown, name, want)
				}
				pub := strings.Contains(want, "PUB") || name == "RMQ_SYS_TRACE_TOPIC" || (name == "main_REPLY_TOPIC" && !named)
				if on := (Resource{kind, name}); allows(&rules, on, Pub) != pub || allows(&rules, on, Sub) != strings.Contains(want, "SUB") {
					t.Fatalf("%s has %s, but the rules are %+v", on, want, rules)
				}
			}
		}
	})
}

func TestRetryTopicEntryOverridesTheConsumerGroup(t *testing.T) {
	rules, err := new(Rules).WithPlain(PlainPerms{DefaultGroup: "SUB", Groups: []string{"a=DENY", "b=SUB", "c=DENY"}, Topics: []string{"%RETRY%a=SUB"}}, "main")
	if err == nil {
		rules, err = rules.WithPlain(PlainPerms{Topics: []string{" %RETRY%b=PUB"}}, "main")
	}
	if err != nil {
		t.Fatal(err)
	}
	for group, want := range map[string]bool{"a": true, "b": false, "c": false, "d": true} {
		if got := allows(&rules, Resource{Group, group}, Sub); got != want {
			t.Errorf("group %s: allowed %v, want %v", group, got, want)
		}
	}
}

// An update that names no permissions, such as a new password, must not change the rules of a user that was not
// imported.
func TestUpdateWithoutPermissionsKeepsTheRules(t *testing.T) {
	before := Rules{Custom: []Rule{rule(t, "allow Topic:* Sub"), rule(t, "allow Topic:orders Pub"), rule(t, "allow Group:b* Sub")}}
	if after, err := before.WithPlain(PlainPerms{}, "main"); err != nil || !reflect.DeepEqual(after, before) {
		t.Errorf("rules %+v, %v", after, err)
	}
	if _, shown := Plain(before.Custom, Topic); !slices.Equal(shown, []string{"orders=PUB|SUB"}) {
		t.Errorf("shown as %v, want the inherited SUB included", shown)
	}
}

// A rule that does not parse again would disable the user.
func TestImplicitRulesParseForAnyClusterName(t *testing.T) {
	for _, r := range implicitRules("a*b") {
		if p, err := ParsePattern(r.Pattern.String()); err != nil || p != r.Pattern {
			t.Errorf("%s is read as %v, %v", r.Pattern, p, err)
		}
	}
}
