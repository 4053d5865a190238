package config

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"unicode/utf8"
)

// A document is a file in the languages of the cluster file, with the same variables and error messages, but without
// layers or defaults. A struct describes it. Its fields with the tag `key:"NAME"` are strings, booleans, integers, or
// pointers, slices and maps of those, or slices of such structs, whose first field is the label of their HCL block. A
// field with the tag `secret:"true"` must refer to a variable. A struct may have the field At of type Place.
// A map[string]any with the tag `key:"*"` and the method Keys() []string stands for those keys; their values are read
// as strings.

// inlineKeys is the method of such a map.
type inlineKeys interface{ Keys() []string }

const inline = "*"

// Place is where a block of a document was written.
type Place struct {
	file  *loader
	block *tree
}

// Problem returns a problem that points at a key of the block, or at the block if it lacks that key.
func (p Place) Problem(key, message string) Problem {
	if m := p.block.find(key); m != nil {
		return p.file.problemAt(m.tree.at, message, "")
	}
	return p.file.problemAt(p.block.at, message, "")
}

// File returns the name of the document.
func (p Place) File() string { return p.file.source.File }

func (l *loader) problemAt(at span, message, hint string) Problem {
	p := Problem{Message: message, Hint: hint, Line: at.line, Column: at.column, Width: at.width}
	l.locate(&p)
	return p
}

// DecodeDocument decodes src, which is in the format "hcl" or "yaml", and appends its blocks to the struct that into
// points at. If into points at a slice of such structs, it appends one for each YAML document. It leaves out the values
// that have problems, and refuses a file that is too large or too deeply nested.
func DecodeDocument(name, format string, src []byte, env []string, into any) Problems {
	text, exceeded := boundedText(src)
	if exceeded != "" {
		return Problems{{Origin: name, Message: exceeded, Hint: "split it, or check the program that wrote it"}}
	}
	d := documentDecoder{&loader{
		source:    Source{File: name},
		lines:     strings.Split(text, "\n"),
		variables: newVariables(env),
	}}
	documents := make([]*tree, 1)
	if format == "hcl" {
		documents[0], d.problems = parseHCL(name, []byte(text))
	} else {
		documents, d.problems = parseYAMLDocuments(text)
	}
	for i, p := range d.problems {
		if i < blankSearchesMax {
			d.problems[i] = *cmp.Or(blankBehind(p, d.lines, format != "hcl", true), &p)
		}
		d.locate(&d.problems[i])
	}
	for _, t := range documents {
		d.value("the file", t, reflect.ValueOf(into).Elem())
	}
	return d.problems
}

type documentDecoder struct{ *loader }

func (d documentDecoder) refuse(at span, message, hint string) {
	d.problems = append(d.problems, d.problemAt(at, message, hint))
}

func (d documentDecoder) hasGivenUp() bool { return len(d.problems) >= problemsMax }

func (d documentDecoder) block(t *tree, v reflect.Value) {
	if at := v.FieldByName("At"); at.IsValid() {
		at.Set(reflect.ValueOf(Place{d.loader, t}))
	}
	var keys []string
	fields := map[string]reflect.StructField{}
	for _, f := range reflect.VisibleFields(v.Type()) {
		if key := f.Tag.Get("key"); key == inline {
			for _, key := range reflect.Zero(f.Type).Interface().(inlineKeys).Keys() {
				keys, fields[key] = append(keys, key), f
			}
		} else if key != "" {
			keys, fields[key] = append(keys, key), f
		}
	}

	if t.label != nil {
		if m := t.find(keys[0]); m != nil {
			d.refuse(m.at, "the label of the block is its "+m.name, "remove this line")
		}
		t.members = append(t.members, member{name: keys[0], at: t.label.at, tree: t.label.tree})
	}
	for _, m := range t.members {
		switch f, known := fields[m.name]; {
		case d.hasGivenUp():
		case !known && Nearest(m.name, keys) != "":
			d.refuse(m.at, fmt.Sprintf("unknown key %q", m.name), fmt.Sprintf("did you mean %q?", Nearest(m.name, keys)))
		case !known:
			d.refuse(m.at, fmt.Sprintf("unknown key %q", m.name), cmp.Or(m.tree.anchorHint(), "the keys here are "+strings.Join(keys, ", ")))
		case f.Tag.Get("secret") != "" && !onlyReference.MatchString(m.tree.literal):
			d.refuse(m.at, "a "+m.name+" must not be written in the file", `write "${VARIABLE}", or use `+m.name+"_file")
		case f.Tag.Get("key") == inline:
			d.entry(m, v.FieldByIndex(f.Index))
		default:
			d.value(m.name, m.tree, v.FieldByIndex(f.Index))
		}
	}
}

// entry adds a member to a map of inline keys.
func (d documentDecoder) entry(m member, into reflect.Value) {
	var text string
	d.value(m.name, m.tree, reflect.ValueOf(&text).Elem())
	if into.IsNil() {
		into.Set(reflect.MakeMap(into.Type()))
	}
	into.SetMapIndex(reflect.ValueOf(m.name), reflect.ValueOf(text))
}

func (d documentDecoder) value(key string, t *tree, v reflect.Value) {
	switch kind := v.Kind(); {
	case t.kind == invalid || d.hasGivenUp():
	case t.kind == scalar && t.value == nil:
		d.refuse(t.at, key+" has no value", "")
	case kind == reflect.Pointer:
		to, before := reflect.New(v.Type().Elem()), len(d.problems)
		d.value(key, t, to.Elem())
		if len(d.problems) == before {
			v.Set(to)
		}
	case kind == reflect.Slice:
		d.list(key, t, v)
	case kind == reflect.Struct && t.kind == object:
		d.block(t, v)
	case kind == reflect.Map && t.kind == object:
		v.Set(reflect.MakeMap(v.Type()))
		for _, m := range t.members {
			item := reflect.New(v.Type().Elem()).Elem()
			d.value(m.name, m.tree, item)
			v.SetMapIndex(reflect.ValueOf(m.name), item)
		}
	case kind == reflect.Struct, kind == reflect.Map:
		d.refuse(t.at, key+" needs keys and values, not "+t.what(), "")
	case t.kind != scalar:
		d.refuse(t.at, key+" needs a single value, not "+t.what(), "")
	default:
		if err := d.scalar(t, v); err != nil {
			d.refuse(t.at, key+": "+err.Error(), "")
		}
	}
}

// list takes a single value for a list of one. An empty list gives a slice that is not nil.
func (d documentDecoder) list(key string, t *tree, v reflect.Value) {
	items := t.items
	if t.kind != list {
		items = []*tree{t}
	}
	if v.IsNil() {
		v.Set(reflect.MakeSlice(v.Type(), 0, len(items)))
	}
	for _, one := range items {
		if d.hasGivenUp() {
			return
		}
		item := reflect.New(v.Type().Elem()).Elem()
		d.value(key, one, item)
		if item.Kind() != reflect.Struct || one.kind == object {
			v.Set(reflect.Append(v, item))
		}
	}
}

func (d documentDecoder) scalar(t *tree, v reflect.Value) error {
	text, err := d.variables.expand(fmt.Sprint(t.value), false)
	switch {
	case err != nil:
		return err
	case strings.ContainsRune(t.literal, utf8.RuneError):
		return errors.New("the value is not UTF-8 text")
	case v.Kind() == reflect.String:
		v.SetString(cmp.Or(t.spelled, text))
	case v.Kind() == reflect.Bool:
		is, err := parseBool(text)
		if err != nil {
			return errors.New("write true or false")
		}
		v.SetBool(is.(bool))
	default:
		n, err := strconv.ParseInt(text, 10, v.Type().Bits())
		if err != nil {
			return fmt.Errorf("write a whole number of at most %d bits", v.Type().Bits())
		}
		v.SetInt(n)
	}
	return nil
}
