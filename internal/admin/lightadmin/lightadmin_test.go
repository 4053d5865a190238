package lightadmin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/raftmq/raftmq/internal/topicattr"
)

// having returns a broker group with light queues of these sorted names.
func having(broker string, names ...string) Source {
	return Source{Broker: broker, List: func(_ context.Context, r Request) (Page, error) {
		page := Page{Total: len(names)}
		for _, name := range names {
			if name > r.After && len(page.Queues) == r.Limit {
				page.More = true
			} else if name > r.After {
				page.Queues = append(page.Queues, Queue{Name: name})
			}
		}
		return page, nil
	}}
}

// Each of four names is in any subset of three broker groups.
func TestPagesHaveEveryQueueOnce(t *testing.T) {
	names, brokers := []string{"a", "b", "c", "d"}, []string{"g0", "g1", "g2"}
	for placement := 0; placement < 1<<(len(names)*len(brokers)); placement += 7 {
		var want []string
		held := map[string][]string{}
		for n, name := range names {
			for b, broker := range brokers {
				if placement>>(n*len(brokers)+b)&1 == 1 {
					want, held[broker] = append(want, name+broker), append(held[broker], name)
				}
			}
		}
		sources := []Source{having("g2", held["g2"]...), having("g0", held["g0"]...), having("g1", held["g1"]...)}
		for limit := 1; limit <= len(names); limit++ {
			var got []string
			for r := (Request{Limit: limit}); ; {
				l, err := ListAll(t.Context(), sources, r)
				isEmptyLaterPage := err == nil && r.After != "" && len(l.Queues) == 0
				if err != nil || l.Total != len(want) || len(l.Queues) > limit*len(brokers) || isEmptyLaterPage {
					t.Fatalf("%v, %+v: %+v, %v", held, r, l, err)
				}
				for _, q := range l.Queues {
					got = append(got, q.Name+q.Broker)
				}
				r.After = l.Next
				if l.Next == "" {
					break
				}
			}
			if !slices.Equal(got, want) {
				t.Fatalf("%v in pages of %d: %v", held, limit, got)
			}
		}
	}
}

func TestBrokerGroupsThatDoNotAnswerAreNamed(t *testing.T) {
	errDown := errors.New("down")
	has, lacks, down := having("has", "a"), Unreachable("lacks", ErrNotFound), Unreachable("down", errDown)
	for _, tt := range []struct {
		sources []Source
		want    string
		err     error
	}{
		{[]Source{has, lacks}, "1 []", nil},
		{[]Source{has, down}, "1 [{down down}]", nil},
		{[]Source{lacks, down}, "0 [{down down}]", nil},
		{[]Source{lacks}, "0 []", ErrNotFound},
		{[]Source{down}, "0 [{down down}]", errDown},
	} {
		l, err := ListAll(t.Context(), tt.sources, Request{Limit: 1})
		if got := fmt.Sprint(len(l.Queues), l.Missing); got != tt.want || !errors.Is(err, tt.err) {
			t.Errorf("got %s, %v; want %s, %v", got, err, tt.want, tt.err)
		}
	}
}

func TestNames(t *testing.T) {
	for text, want := range map[string]string{"chat/s1": "%LMQ%$chat$s1", "%LMQ%$chat$s1": "%LMQ%$chat$s1", "alice": "%LMQ%alice", "%LMQ%alice": "%LMQ%alice"} {
		if got := ParseName(text); got != want || ParseName(FormatName(got)) != want {
			t.Errorf("%s means %s, which is written %s", text, got, FormatName(got))
		}
	}
}

func TestEveryModeCanFollowEveryOther(t *testing.T) {
	for _, before := range topicattr.LiteModes {
		for _, after := range topicattr.LiteModes {
			attributes := map[string]string{}
			set := func(texts map[string]string) {
				change, _ := topicattr.OfGroups.Parse(texts)
				maps.Copy(attributes, change)
				maps.DeleteFunc(attributes, func(_, value string) bool { return value == "" })
			}
			set(map[string]string{"lite_parent": "chat", "lite_mode": before})
			set(map[string]string{"lite_mode": after})
			if parent, mode := BindingOf(attributes); parent != "chat" || mode != after {
				t.Errorf("%s after %s: %v", after, before, attributes)
			}
			set(map[string]string{"lite_parent": ""})
			if (Binding{Mode: &after}).Check(attributes) == nil {
				t.Errorf("an unbound group accepts a mode: %v", attributes)
			}
			set(map[string]string{"lite_parent": "chat"})
			if _, mode := BindingOf(attributes); mode != topicattr.ModeShared {
				t.Errorf("the mode %s outlived the binding", mode)
			}
		}
	}
}
