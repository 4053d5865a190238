package namesrvkv

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
)

func TestEntriesSurviveTheWireAndTheAccessTable(t *testing.T) {
	want := Table{"a/b": {"c": "1"}, "a": {"b/c": "=2", "empty": "", "\xff": "\x00\xfe"}, "%2F": {"": "3"}}
	if got, err := Decode(want.Encode()); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("decoded %q, %v", got, err)
	}
	texts := map[string]string{"User:shop": "{}"}
	for namespace, entries := range want {
		for key, value := range entries {
			name, text, err := Record(namespace, key, value)
			if err != nil || text == "" || !IsRecord(name) {
				t.Fatalf("record %q, text %q, %v", name, text, err)
			}
			texts[name] = text
		}
	}
	if got := FromRecords(texts); !reflect.DeepEqual(got, want) {
		t.Errorf("from records: %q", got)
	}
}

func TestDecodeRefusesATruncatedBody(t *testing.T) {
	body := Table{"N": {"k": "v"}}.Encode()
	for n := 1; n < len(body); n++ {
		if got, err := Decode(body[:n]); err == nil {
			t.Errorf("%d bytes decode to %q", n, got)
		}
	}
}

func TestLimits(t *testing.T) {
	if _, text, err := Record("N", "k", strings.Repeat("v", 64<<10-2)); err != nil || len(text) > 1<<16-1 {
		t.Errorf("the largest entry of the default kv_entry_size_max: %d bytes, %v", len(text), err)
	}
	if _, _, err := Record("N", "k", strings.Repeat("v", ValueBytesMax+1)); err == nil {
		t.Error("a long value is accepted")
	}
	if _, _, err := Record("N", strings.Repeat("k", recordNameBytesMax), "v"); err == nil {
		t.Error("a long key is accepted")
	}
	full := Table{}
	for i := range EntriesMax {
		full.Put("N", fmt.Sprint(i), "")
	}
	if _, err := Decode(full.Encode()); err != nil {
		t.Errorf("a full table: %v", err)
	}
	full.Put("N", "one more", "")
	for name, table := range map[string]Table{"many": full, "large": {"N": {"k": strings.Repeat("v", BytesMax)}}} {
		if _, err := Decode(table.Encode()); err == nil || table.CheckSize() == nil {
			t.Errorf("%s: the table is accepted", name)
		}
	}
}
