package config

import (
	"bytes"
	"fmt"
	"iter"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// EncodeDocument is the inverse of DecodeDocument for a struct. It leaves out zero values and secrets.
func EncodeDocument(format string, document any) []byte {
	w := documentWriter{hcl: format == "hcl"}
	if w.hcl {
		w.hclBody(reflect.ValueOf(document), "")
	} else {
		w.yamlBody(reflect.ValueOf(document), "", "")
	}
	return w.out.Bytes()
}

// DocumentValues returns what EncodeDocument writes for a block in YAML, by key, without its label and inner blocks.
func DocumentValues(block any) map[string]string {
	values := map[string]string{}
	for key, v := range writtenFields(reflect.ValueOf(block), 1) {
		if !hasBlocks(v) {
			values[key] = new(documentWriter).value(v)
		}
	}
	return values
}

// writtenFields yields the fields of a struct that are written, from the one with the index first on.
func writtenFields(v reflect.Value, first int) iter.Seq2[string, reflect.Value] {
	return func(yield func(string, reflect.Value) bool) {
		for i := first; i < v.NumField(); i++ {
			f := v.Field(i)
			if f.IsZero() || (f.Kind() == reflect.Map && f.Len() == 0) {
				continue
			}
			switch tag := v.Type().Field(i).Tag; {
			case tag.Get("key") == inline:
				for _, key := range f.Interface().(inlineKeys).Keys() {
					if item := f.MapIndex(reflect.ValueOf(key)); item.IsValid() && !yield(key, item.Elem()) {
						return
					}
				}
			case tag.Get("key") != "" && tag.Get("secret") == "" && !yield(tag.Get("key"), f):
				return
			}
		}
	}
}

func hasBlocks(v reflect.Value) bool {
	return v.Kind() == reflect.Slice && v.Len() > 0 && v.Index(0).Kind() == reflect.Struct
}

type documentWriter struct {
	hcl bool
	out bytes.Buffer
}

func (w *documentWriter) hclBody(block reflect.Value, indent string) {
	for key, v := range writtenFields(block, min(len(indent), 1)) { // only the document itself has no label
		if !hasBlocks(v) {
			fmt.Fprintf(&w.out, "%s%s = %s\n", indent, key, w.value(v))
			continue
		}
		for _, item := range v.Seq2() {
			fmt.Fprintf(&w.out, "%s%s %s {\n", indent, key, w.value(item.Field(0)))
			w.hclBody(item, indent+"  ")
			fmt.Fprintf(&w.out, "%s}\n", indent)
		}
	}
}

// yamlBody begins the first line with lead, and the others with indent.
func (w *documentWriter) yamlBody(block reflect.Value, lead, indent string) {
	for key, v := range writtenFields(block, 0) {
		if hasBlocks(v) {
			fmt.Fprintf(&w.out, "%s%s:\n", lead, key)
			for _, item := range v.Seq2() {
				w.yamlBody(item, indent+"  - ", indent+"    ")
			}
		} else {
			fmt.Fprintf(&w.out, "%s%s: %s\n", lead, key, w.value(v))
		}
		lead = indent
	}
}

var (
	yamlWord    = regexp.MustCompile(`^([A-Za-z][\w./-]*(:[\w*-]+)?|\d+[dhms]|[\d.]+[A-Za-z]*/[a-z]+)$`)
	yamlKeyword = regexp.MustCompile(`^(?i:true|false|null)$`)
	hclTemplate = strings.NewReplacer("${", "$${", "%{", "%%{")
)

func (w *documentWriter) value(v reflect.Value) string {
	var items []string
	switch v = reflect.Indirect(v); {
	case v.Kind() == reflect.Slice:
		for _, item := range v.Seq2() {
			items = append(items, w.value(item))
		}
		return "[" + strings.Join(items, ", ") + "]"
	case v.Kind() == reflect.Map:
		separator := ": "
		if w.hcl {
			separator = " = "
		}
		for key, item := range v.Seq2() {
			items = append(items, w.value(key)+separator+w.value(item))
		}
		slices.Sort(items)
		return "{" + strings.Join(items, ", ") + "}"
	case v.Kind() != reflect.String:
		return fmt.Sprint(v)
	case w.hcl:
		return quote(hclTemplate.Replace(v.String()))
	case yamlWord.MatchString(v.String()) && !yamlKeyword.MatchString(v.String()):
		return v.String()
	}
	return quote(escapeYAML(v.String()))
}

// quote is strconv.Quote with only the escapes that both HCL and YAML have.
func quote(text string) string {
	out := []byte{'"'}
	for _, r := range text {
		escaped := strconv.Quote(string(r))
		if unicode.IsControl(r) && !strings.ContainsRune("\n\r\t", r) {
			out = fmt.Appendf(out, `\u%04x`, r)
		} else {
			out = append(out, escaped[1:len(escaped)-1]...)
		}
	}
	return string(append(out, '"'))
}
