package msgformat

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"strings"
	"testing"
	"unicode/utf8"

	"pgregory.net/rapid"

	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/remoting/message"
)

func readAll(r Reader) (all []Draft, _ error) {
	for d, err := range r {
		if err != nil {
			return all, err
		}
		all = append(all, d)
	}
	return all, nil
}

func show(drafts []Draft) string {
	var texts []string
	for _, d := range drafts {
		texts = append(texts, string(d.Body)+strings.TrimPrefix(fmt.Sprint(d.Properties), "map"))
	}
	return strings.Join(texts, " ")
}

func TestInputAsPeopleWriteIt(t *testing.T) {
	for _, c := range []struct {
		read          func(io.Reader) Reader
		in, want, err string
	}{
		{JSON, "", "", ""},
		{JSON, "\ufeff{\n\"Body\": \"a\"\n}\r\n{\"body\":\"Yg==\",\"encoding\":\"base64\"}", "a[] b[]", ""},
		{JSON, ` [{"body":"a"}, {"body":"b","tag":null}] `, "a[] b[]", ""},
		{JSON, `{"body": {"order": 12345678901234567890, "a": "<"}}`, `{"order":12345678901234567890,"a":"<"}[]`, ""},
		{JSON, `{"body":17,"properties":{"total":5.10,"paid":true,"UNIQ_KEY":"1"}}`, "17[paid:true total:5.10]", ""},
		{JSON, `{"body":"a","tag":"t","keys":["k",  "l"],"encoding":"text","died":"then","attempts":3}`, "a[KEYS:k l TAGS:t]", ""},
		{JSON, `{"body":"\ud83d\ude00 \\ud83d \ufffd"}`, "😀 \\ud83d \ufffd[]", ""},
		{JSON, `{"body":"a"} {"bdy":"b"}`, "a[]", "field bdy is unknown"},
		{JSON, `{"body":"a","properties":{"total":[5]}}`, "", `field properties has a value for "total"`},
		{JSON, `{"body":"a","properties":"x"}`, "", "field properties is not an object"},
		{JSON, `{"body":"a","flag":"x"}`, "", "field flag"},
		{JSON, `{"body":"a","tag":"new","properties":{"TAGS":"old"}}`, "", "change both"},
		{JSON, "{\"body\":\"\xd6\xf7\"}", "", "field body is not UTF-8"},
		{JSON, `{"body":"\ud83d"}`, "", "half of a surrogate pair"},
		{JSON, `{"body":"a","cut":true}`, "", "only the beginning"},
		{JSON, `{"body":"YQ==","encoding":"raw"}`, "", "compressed"},
		{JSON, `{"body":"a","Body":"b"} {"Body":"c","body":"d","body":null}`, "b[] d[]", ""},
		{JSON, `{"body":"a","properties":{"p":"1","q":"1"},"properties":{"q":"2","r":null}}`, "a[p:1 q:2 r:]", ""},
		{JSON, `{"body":"a","keys":["k l"]}`, "", "a blank separates keys"},
		{JSON, `{}`, "", "body is missing"},
		{JSON, `"a"`, "", "not a JSON object"},
		{JSON, `[{"body":"a"}`, "a[]", "unexpected"},
		{JSON, `[{"body":"a"},`, "a[]", "unexpected"},
		{JSON, `[] {"body":"a"}`, "", "goes on after its array"},
		{JSON, `{"body":` + strings.Repeat("[", 100_000), "", "max depth"},

		{CSV, "", "", ""},
		{CSV, "\ufeffBody, Tag\r\n\"a\r\nb\rc\",t\r\n,\r\n'=1,\r\n", "a\r\nb\rc[TAGS:t] =1[]", ""},
		{CSV, "sep=;\nkeys;body;\nk;a,b;\n", "a,b[KEYS:k]", ""},
		{CSV, "body\tproperties\r'a\t\"{\"\"p\"\":1}\"\r", "'a[p:1]", ""},
		{CSV, "body\na,b\n", "", "cell 2 has no name"},
		{CSV, "body,tag\na\n", "", "1 cells"},
		{CSV, "a,b\n", "", "not a header"},
		{CSV, "body,body\na,b\n", "", "twice"},
		{CSV, "body,colour\na,red\n", "a[]", ""},
		{CSV, "body,Tags\na,t\n", "", "name it tag"},
		{CSV, "body,Properties.orderId,properties\na,7,\"{\"\"p\"\":1}\"\nb,,\n", "a[orderId:7 p:1] b[]", ""},
		{CSV, "body,properties.p,properties\na,2,\"{\"\"p\"\":1}\"\n", "", "change both"},
		{CSV, "tag, keys, body\nt,  k, \" a, b\"\n", " a, b[KEYS:k TAGS:t]", ""},
		{CSV, "tag,body\nt, a\n", " a[TAGS:t]", ""},
		{CSV, "tag\t keys\tbody\n\t\ta\n", "a[]", ""},
		{CSV, "body\n\"a\n", "", "quote"},

		{Lines, "a\n\nb c", "a[] [] b c[]", ""},
		{Lines, "a\n" + strings.Repeat("x", 9<<20), "a[]", "line 2 is longer than 8 MiB"},
	} {
		got, err := readAll(c.read(strings.NewReader(c.in)))
		if show(got) != c.want || (err == nil) != (c.err == "") || (err != nil && !strings.Contains(err.Error(), c.err)) {
			t.Errorf("%.80q: %q, %v\nwant %q, %s", c.in, show(got), err, c.want, c.err)
		}
	}
}

// endless repeats one byte.
type endless byte

func (c endless) Read(p []byte) (int, error) {
	return copy(p, bytes.Repeat([]byte{byte(c)}, len(p))), nil
}

func TestAnEndlessMessageIsRefused(t *testing.T) {
	if testing.Short() || race.Enabled {
		t.Skip("reads 56 MiB")
	}
	for begin, read := range map[string]func(io.Reader) Reader{`{"body":"`: JSON, "body\n\"": CSV} {
		if _, err := readAll(read(io.MultiReader(strings.NewReader(begin), endless('x')))); err == nil || !strings.Contains(err.Error(), "longer than 56 MiB") {
			t.Errorf("%q: %v", begin, err)
		}
	}
}

// awkward generates texts of the pieces that formats stumble over.
var awkward = rapid.Custom(func(t *rapid.T) string {
	pieces := []string{"a", " ", "\t", "\r", "\n", ",", ";", `"`, "'", "=", "-", "＠", `\`, `\u`, "<", "上", "😀", "\ufffd", "\ufeff", "\xff", "\xf8", "\xd6", "\x00"}
	return strings.Join(rapid.SliceOfN(rapid.SampledFrom(pieces), 1, 6).Draw(t, "pieces"), "")
})

func TestWhatIsWrittenIsRead(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		body := []byte(awkward.Draw(t, "body"))
		names := rapid.OneOf(awkward, rapid.SampledFrom([]string{message.PropertyTags, exactProperties, flagProperty}))
		flag := rapid.Int32().Draw(t, "flag")
		want := rapid.MapOfN(names, awkward, 0, 4).Draw(t, "properties")
		var stored []byte
		for name, value := range want {
			stored = message.AppendProperty(stored, name, value)
		}
		properties := Properties(string(stored))
		encoding, text := Body(body, rapid.SampledFrom([]func([]byte) bool{utf8.Valid, message.IsText}).Draw(t, "isText"))

		var lines, table bytes.Buffer
		_ = NewEncoder(&lines).Encode(map[string]any{"tag": want[message.PropertyTags], "properties": properties, "encoding": encoding, "body": text,
			"flag": flag})
		w := CSVWriter{&table, rapid.SampledFrom([]string{"\n", "\r\n"}).Draw(t, "line end")}
		encoding, text = CSVBody(encoding, text)
		_ = w.Write("tag", "properties", "encoding", "body")
		_ = w.Write(want[message.PropertyTags], CSVProperties(properties, flag), encoding, text)
		for written, read := range map[string]func(io.Reader) Reader{lines.String(): JSON, table.String(): CSV} {
			got, err := readAll(read(strings.NewReader(written)))
			if err != nil || len(got) != 1 || !bytes.Equal(got[0].Body, body) || !maps.Equal(got[0].Properties, want) || got[0].Flag != flag {
				t.Fatalf("%q was read as %q, %v", written, show(got), err)
			}
		}
	})
}

func TestNamesThatLookAlikeInJSONAreAllRead(t *testing.T) {
	for _, names := range [][]string{{"\ufffd", "\xff"}, {"\xd6", "\xff"}, {"a\ufffd\xd6", "a\xff\ufffd", "a\ufffd\ufffd"}} {
		want := map[string]string{}
		var stored []byte
		for i, name := range names {
			want[name] = fmt.Sprint(i)
			stored = message.AppendProperty(stored, name, want[name])
		}

		var line bytes.Buffer
		_ = NewEncoder(&line).Encode(map[string]any{"properties": Properties(string(stored)), "body": "a"})
		got, err := readAll(JSON(&line))
		if err != nil || len(got) != 1 || !maps.Equal(got[0].Properties, want) {
			t.Errorf("%q was read as %q, %v", want, show(got), err)
		}
	}
}

// FuzzRead checks that no reader invents a replacement character.
func FuzzRead(f *testing.F) {
	for _, seed := range []string{
		`{"body":"\ud83d\ude00","tag":"t","keys":["k"],"properties":{"a":1}}`, `[{"body":{"a":[]}}]`, "body;properties\r\n\"a\r\n\";{}\r\n", "\xff\xfea\x00\n\x00",
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, in []byte) {
		lower := bytes.ToLower(in)
		mayHaveOne := bytes.Contains(in, []byte("\ufffd")) || bytes.Contains(lower, []byte("fffd")) || bytes.Contains(lower, []byte("base64")) ||
			bytes.HasPrefix(in, []byte("\xff\xfe")) || bytes.HasPrefix(in, []byte("\xfe\xff"))
		for _, read := range []func(io.Reader) Reader{JSON, CSV, Lines} {
			if got, _ := readAll(read(bytes.NewReader(in))); !mayHaveOne && strings.Contains(show(got), "\ufffd") {
				t.Errorf("%q was read as %q", in, show(got))
			}
		}
	})
}

func FuzzFieldsOf(f *testing.F) {
	for _, seed := range []string{`{}`, `[1]`, ` { "a" : [1, {"b": "},"}] , "c\"\\":null,"":{} } `, `{"a":1,"\u0061":"x:y"}`} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, in []byte) {
		if !json.Valid(in) || !utf8.Valid(in) {
			return
		}
		var want map[string]json.RawMessage
		wantObject := json.Unmarshal(in, &want) == nil && want != nil
		fields, isObject := fieldsOf(in)
		got := map[string]json.RawMessage{}
		for _, f := range fields {
			got[f.name] = f.value
		}
		if isObject != wantObject || !maps.EqualFunc(got, want, func(a, b json.RawMessage) bool { return bytes.Equal(a, b) }) {
			t.Errorf("%s: got %s, want %s", in, got, want)
		}
	})
}

func TestCellsWithAnySeparatorAreQuoted(t *testing.T) {
	for _, cell := range []string{"a,=1+1", "a;=1+1", "a\t=1+1"} {
		var out strings.Builder
		err := CSVWriter{Out: &out}.Write("plain", cell)
		if want := `plain,"` + cell + `"`; err != nil || out.String() != want {
			t.Errorf("got %q, %v; want %q", &out, err, want)
		}
	}
}
