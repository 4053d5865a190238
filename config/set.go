package config

import (
	"errors"
	"fmt"
	"reflect"
	"strings"
)

// Set sets a key of block, a pointer to a struct of this package, from its text as a flag has it: Set(&broker,
// "store.retention", "72h"). The error says why the text cannot be the value of that key, and what can. A key that does
// not exist is a bug and panics.
func Set(block any, key, text string) error {
	v := reflect.ValueOf(block).Elem()
	s := schemaOf(v.Type())
	for head, rest, nested := strings.Cut(key, "."); nested; head, rest, nested = strings.Cut(key, ".") {
		f := s.find(head)
		v = v.Field(f.index)
		s = f.block
		key = rest
	}
	f := s.find(key)
	parsed, err := f.parse(text, true)
	var why *fault
	switch {
	case errors.As(err, &why) && why.hint != "":
		return fmt.Errorf("%w; %s", err, why.hint)
	case err != nil:
		return err
	}
	to := v.Field(f.index)
	to.Set(reflect.ValueOf(parsed).Convert(to.Type()))
	return nil
}
