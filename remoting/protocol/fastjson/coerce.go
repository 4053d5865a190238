package fastjson

import (
	"bytes"
	"cmp"
	"encoding/json"
	"math"
	"reflect"
	"strconv"
	"strings"
)

// UnmarshalStandard decodes standard JSON into v as encoding/json does. Like fastjson, it also takes a value of another
// type if its meaning is certain:
//
//	wanted          also accepted
//	boolean         0 and 1; "true", "false", "0" and "1" in any case
//	integer         a whole number with a fraction or an exponent; either in quotes
//	other number    a number in quotes
//	string          a number or a boolean, as its text
//	array, object   the other one, if it is empty: Lua and PHP have one type for both
//
// An empty string in place of any other type counts as null.
func UnmarshalStandard(src []byte, v any) error {
	err := json.Unmarshal(src, v)
	if err == nil {
		return nil
	}

	var value any
	decoder := json.NewDecoder(bytes.NewReader(src))
	decoder.UseNumber()
	if !json.Valid(src) || decoder.Decode(&value) != nil {
		return err
	}
	coerced, marshalErr := json.Marshal(coerce(value, reflect.TypeOf(v)))
	if marshalErr != nil {
		return err
	}
	return json.Unmarshal(coerced, v)
}

// coerce returns a decoded JSON value in the form that a Go value of type t needs. It leaves alone what it cannot
// convert.
func coerce(value any, t reflect.Type) any {
	for t != nil && t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if t == nil || t.Kind() == reflect.Interface || isBytes(t) {
		return value
	}

	switch value := value.(type) {
	case map[string]any:
		return coerceObject(value, t)
	case []any:
		return coerceArray(value, t)
	case string:
		return coerceScalar(value, value, t)
	case json.Number:
		return coerceScalar(value, value.String(), t)
	case bool:
		return coerceScalar(value, strconv.FormatBool(value), t)
	}
	return value
}

// isBytes reports whether t takes base64 or raw JSON.
func isBytes(t reflect.Type) bool {
	return t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Uint8
}

func coerceObject(object map[string]any, t reflect.Type) any {
	switch t.Kind() {
	case reflect.Slice:
		if len(object) == 0 {
			return []any{}
		}
	case reflect.Map:
		for key, value := range object {
			object[key] = coerce(value, t.Elem())
		}
	case reflect.Struct:
		types := fieldTypes(t)
		for key, value := range object {
			object[key] = coerce(value, types[strings.ToLower(key)])
		}
	}
	return object
}

// fieldTypes returns the types of the fields of a struct by their keys in lower case.
func fieldTypes(t reflect.Type) map[string]reflect.Type {
	types := map[string]reflect.Type{}
	for _, field := range reflect.VisibleFields(t) {
		key, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		types[strings.ToLower(cmp.Or(key, field.Name))] = field.Type
	}
	return types
}

func coerceArray(array []any, t reflect.Type) any {
	switch t.Kind() {
	case reflect.Map, reflect.Struct:
		if len(array) == 0 {
			return map[string]any{}
		}
	case reflect.Slice:
		for i, value := range array {
			array[i] = coerce(value, t.Elem())
		}
	}
	return array
}

// coerceScalar converts a string, number or boolean with this text.
func coerceScalar(value any, text string, t reflect.Type) any {
	zero := reflect.Zero(t)
	switch {
	case t.Kind() == reflect.String:
		return text
	case text == "":
		return nil
	case t.Kind() == reflect.Bool:
		switch strings.ToLower(text) {
		case "true", "1":
			return true
		case "false", "0":
			return false
		}
	case zero.CanInt(), zero.CanUint():
		if n, ok := wholeNumber(text); ok {
			return n
		}
	case zero.CanFloat():
		if f, err := strconv.ParseFloat(text, 64); err == nil {
			return f
		}
	}
	return value
}

// wholeNumber reads an integer. With a fraction or an exponent, it must be one that a float64 holds exactly.
func wholeNumber(text string) (int64, bool) {
	if n, err := strconv.ParseInt(text, 10, 64); err == nil {
		return n, true
	}
	f, err := strconv.ParseFloat(text, 64)
	return int64(f), err == nil && f == math.Trunc(f) && math.Abs(f) < 1<<53
}
