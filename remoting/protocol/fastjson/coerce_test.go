package fastjson

import (
	"encoding/json"
	"errors"
	"reflect"
	"testing"
)

type embedded struct {
	Inner int32 `json:"inner"`
}

type sample struct {
	embedded
	Flag  bool               `json:"flag"`
	Count int64              `json:"count"`
	Ratio float64            `json:"ratio"`
	Name  string             `json:"name"`
	List  []string           `json:"list"`
	Table map[string]*sample `json:"table"`
	Raw   json.RawMessage    `json:"raw"`
}

func TestUnmarshalConvertsValuesOfAnotherType(t *testing.T) {
	for in, want := range map[string]sample{
		`{"flag":"True"}`:                            {Flag: true},
		`{"flag":1}`:                                 {Flag: true},
		`{"flag":"1"}`:                               {Flag: true},
		`{"flag":0}`:                                 {},
		`{"flag":"","count":"","list":""}`:           {},
		`{"count":"9007199254740993"}`:               {Count: 1<<53 + 1},
		`{"count":1700000000000.0}`:                  {Count: 1700000000000},
		`{"count":1.7e+12}`:                          {Count: 1700000000000},
		`{"ratio":"0.5"}`:                            {Ratio: 0.5},
		`{"name":17,"list":[1.50,true]}`:             {Name: "17", List: []string{"1.50", "true"}},
		`{"list":{},"table":[]}`:                     {List: []string{}, Table: map[string]*sample{}},
		`{"INNER":"3"}`:                              {embedded: embedded{Inner: 3}},
		`{"table":{"a":{"count":"2"}}}`:              {Table: map[string]*sample{"a": {Count: 2}}},
		`{"flag":1,"count":9007199254740993}`:        {Flag: true, Count: 1<<53 + 1},
		`{"flag":1,"raw":{},"unknown":{"flag":"x"}}`: {Flag: true, Raw: json.RawMessage("{}")},
		"{\"name\":\"a\"}\x00":                       {Name: "a"},
	} {
		var got sample
		if err := Unmarshal([]byte(in), &got, Limits{}); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q: %+v, %v", in, got, err)
		}
	}
}

func TestUnmarshalGuessesNoValue(t *testing.T) {
	for _, in := range []string{
		`{"flag":2}`, `{"flag":"yes"}`, `{"count":1.5}`, `{"count":true}`, `{"count":"NaN"}`, `{"count":9007199254740993.0}`,
		`{"count":1e999999999}`, `{"inner":"3000000000"}`, `{"ratio":"Inf"}`, `{"name":{}}`, `{"list":"a"}`, `{"list":{"a":"b"}}`,
		`{"table":[1]}`,
	} {
		if err := Unmarshal([]byte(in), &sample{}, Limits{}); !errors.Is(err, ErrSyntax) {
			t.Errorf("%s: %v", in, err)
		}
	}
}
