package msgsearch

import (
	"strings"
	"testing"

	"github.com/raftmq/raftmq/remoting/message"
)

func TestTextIsFoundInBodyAndProperties(t *testing.T) {
	m := message.Message{Body: []byte(`{"Town":"Köln"}`), Properties: "TAGS\x01paid\x02KEYS\x01K-7\x02"}
	for text, want := range map[string]bool{"": true, "KÖLN": true, "k-7": true, "town": true, "Bonn": false} {
		if got := NewText(text).IsIn(m); got != want {
			t.Errorf("%q: got %t, want %t", text, got, want)
		}
	}
}

func TestTextIsWhatAPersonSees(t *testing.T) {
	const added = "UNIQ_KEY\x010A0000013C1A\x02WAIT\x01true\x02CLUSTER\x01DefaultCluster\x02region\x01Europe\x02"
	for _, c := range []struct{ body, text, want string }{
		{`{"city":"\u4e0a\u6d77"}`, "上海", `{"city":"[上海]"}`},
		{`{"city":"K\u00F6ln"}`, "KÖLN", `{"city":"[Köln]"}`},
		{`{"a":"2026\/0815 \ud83d\ude00"}`, "6/0815 😀", `{"a":"202[6/0815 😀]"}`},
		{`{"a":"R\u0026D"}`, "r&d", `{"a":"[R&D]"}`},
		{`{"a":"R\u0026D"}`, "0026", ""},
		{`{"a":"R\u0026D"}`, `\u0026`, `{"a":"R[\u0026]D"}`},
		{`{"a":"C:\\new"}`, `C:\new`, `{"a":"[C:\new]"}`},
		{`{"a":"{\"b\":\"\\u4e0a\"}"}`, "上", `{"a":"{"b":"[上]"}"}`},
		{`C:\new\u12\`, "new", `C:\[new]\u12\`},
		{`<a>R&amp;D &#x4e0a;</a>`, "R&D 上", `<a>[R&D 上]</a>`},
		{"\xb6\xa9\xb5\xa5 7", "订单", "[订单] 7"},
		{"Ko\u0308ln", "köln", "[Köln]"},
		{"İİ Köln", "köln", "İİ [Köln]"},
		{strings.Repeat("上", 99) + "x" + strings.Repeat("海", 999), "X", "…" + strings.Repeat("上", beforeMax) + "[x]" + strings.Repeat("海", afterMax) + "…"},
		{"a", "euro", "region [Euro]pe"},
		{"a", "0a0000013c1a", "UNIQ_KEY [0A0000013C1A]"},
		{"a", "013C", ""}, {"a", "true", ""}, {"a", "cluster", ""}, {"a", "regio", ""}, {"a", "wait", ""},
		{"a", "Region", "region [region]=Europe"},
		{"a", "00013c1a", "UNIQ_KEY 0A00[00013C1A]"},
		{`"\u0052efund"`, "refund", `"[Refund]"`},
		{`"\u0130zmir"`, "İzmir", `"[İzmir]"`},
		{`"\u041C\u0438\u0440"`, "мир", `"[Мир]"`},
		{"Vi\u00ea\u0323t", "việt", "[Việt]"},
		{"\u1112\u1161\u11ab", "한", "[한]"},
		{"\x81\x41 \x80", "丄 €", "[丄 €]"},
		{"K&ouml;ln", "köln", "[Köln]"},
	} {
		m, text, got := message.Message{Body: []byte(c.body), Properties: added}, NewText(c.text), ""
		if match := text.Find(m); match != nil {
			got = strings.TrimSpace(match.Property + " " + match.Before + "[" + match.Text + "]" + match.After)
		}
		if got != c.want || text.IsIn(m) != (c.want != "") {
			t.Errorf("%q in %q: got %q, want %q", c.text, c.body, got, c.want)
		}
	}
}

func TestTextNamesTheTopicThatAMessageHasComeFrom(t *testing.T) {
	for _, property := range []string{message.PropertyRetryTopic, message.PropertyDLQOriginTopic, message.PropertyRealTopic} {
		for _, c := range []struct {
			topic, origin, text string
			want                bool
		}{
			{"%DLQ%billing", "Refunds", "refunds", true},
			{"%DLQ%billing", "shop%refunds", "refunds", true},
			{"%DLQ%billing", "refunds", "fund", false},
			{"refunds", "refunds", "refunds", false},
		} {
			m := message.Message{Topic: c.topic, Properties: property + "\x01" + c.origin + "\x02"}
			if got := NewText(c.text).IsIn(m); got != c.want {
				t.Errorf("%s, %+v: got %t", property, c, got)
			}
		}
	}
}

// Every conversion allocates.
func TestABodyWithoutTheCluesIsNotConverted(t *testing.T) {
	for _, body := range []string{"\x09\xff\\n&\x00订单", `{"a":"{\"b\":\"\\u8ba2\\u003c\"}"}`, "\xb6\xa9\xb5\xa5"} {
		for _, query := range []string{"refund", `"b":"refund"`, "订单退款", "환불", "Köln", "возврат", "😀"} {
			text := NewText(query)
			stored := []byte(body)
			if n := testing.AllocsPerRun(10, func() { text.findIn(stored) }); n > 0 {
				t.Errorf("%s in %q: %v allocations", query, body, n)
			}
		}
	}
}

func BenchmarkText(b *testing.B) {
	for name, piece := range map[string]string{"plain": "an order", "escaped": `\u4e0a a`} {
		m := message.Message{Body: []byte(`"` + strings.Repeat(piece, 128) + `"`), Properties: "UNIQ_KEY\x010A0000013C1A\x02WAIT\x01true\x02TAGS\x01paid\x02"}
		b.Run(name, func(b *testing.B) {
			for text := NewText("refund"); b.Loop(); {
				text.IsIn(m)
			}
		})
	}
}
