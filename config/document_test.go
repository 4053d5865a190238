package config

import (
	"reflect"
	"strings"
	"testing"
)

type testDocument struct {
	Items []testItem `key:"item"`
}

type testItem struct {
	Name   string            `key:"name"`
	Count  *int32            `key:"count"`
	List   []string          `key:"list"`
	Map    map[string]string `key:"map"`
	Secret string            `key:"password" secret:"true"`
}

func TestDocumentsKeepEveryText(t *testing.T) {
	var want testDocument
	for _, text := range strings.Split(`a|007|1e3|1d|0x1d|true|Null|~|*|a:b|a: b|a #b|%x|${A}|%{a}|{"a":[1]}|a\b|上海|2026-01-31|for|1.5MB/s`, "|") {
		want.Items = append(want.Items, testItem{Name: text, Count: new(int32(0)), List: []string{text, text}, Map: map[string]string{"for": text}})
	}
	for _, format := range []string{"hcl", "yaml"} {
		var got testDocument
		text := EncodeDocument(format, want)
		if problems := DecodeDocument("f", format, text, []string{}, &got); problems != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s\nwas read as %+v: %v", text, got, problems)
		}
	}
}

func TestDocumentProblemsHaveAPlaceAndNoSecret(t *testing.T) {
	for text, want := range map[string]string{
		"items: []":                           `did you mean "item"`,
		"item:":                               "has no value",
		"item: [a]":                           "needs keys and values",
		"item: [{count: 3000000000}]":         "whole number",
		"item: [{name: [a]}]":                 "single value",
		"item: [{password: hunter2}]":         "must not be written",
		"item: [{pasword: hunter2}]":          "unknown key",
		`item: [{password: "${A:-hunter2}"}]`: "must not be written",
	} {
		got := DecodeDocument("f", "yaml", []byte(text), []string{}, new(testDocument)).Error()
		if !strings.HasPrefix(got, "f:1:") || !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
			t.Errorf("%s: %s", text, got)
		}
	}
}

func TestUnquotedNamesKeepTheirSpelling(t *testing.T) {
	for _, name := range []string{"1.10", "1e3", "True", "+7", "12"} {
		var got testDocument
		if problems := DecodeDocument("f", "yaml", []byte("item: [{name: "+name+"}]"), []string{}, &got); problems != nil || got.Items[0].Name != name {
			t.Errorf("%s was read as %+v: %v", name, got, problems)
		}
	}
}
