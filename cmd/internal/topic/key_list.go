package topic

import (
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
)

// keyList is a flag with any number of keys, separated by commas as in a CSV file. Quotes within a key are literal.
type keyList []string

func (k *keyList) Set(text string) error {
	r := csv.NewReader(strings.NewReader(text))
	r.LazyQuotes = true
	keys, err := r.Read()
	if errors.Is(err, io.EOF) {
		return nil // an empty list
	}
	if err != nil {
		return fmt.Errorf("%q: %w", text, err)
	}
	*k = append(*k, keys...)
	return nil
}

func (k *keyList) String() string { return strings.Join(*k, ",") }
func (k *keyList) Type() string   { return "strings" }

// propertyList is a flag with pairs of NAME=VALUE. Several may be separated by commas as in a CSV file. Quotes within a
// pair are literal.
type propertyList map[string]string

func (p *propertyList) Set(text string) error {
	var pairs keyList
	err := pairs.Set(text)
	isList := strings.HasPrefix(text, `"`) || (len(pairs) > 1 && !strings.ContainsAny(text, "\r\n"))
	if err != nil || !isList || slices.ContainsFunc(pairs, func(pair string) bool { return !strings.Contains(pair, "=") }) {
		pairs = keyList{text}
	}
	for _, pair := range pairs {
		name, value, ok := strings.Cut(pair, "=")
		if !ok {
			return fmt.Errorf("%s must be formatted as key=value", pair)
		}
		(*p)[name] = value
	}
	return nil
}

func (p *propertyList) String() string {
	return strings.TrimPrefix(fmt.Sprint(map[string]string(*p)), "map")
}
func (p *propertyList) Type() string { return "stringToString" }
