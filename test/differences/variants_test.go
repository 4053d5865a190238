package differences

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// probes returns all requests that are compared.
func probes() (all []request) {
	for _, r := range clientRequests() {
		all = append(all, r)
		all = slices.Concat(all, unknownNames(r), announcements(r), sloppyHeaders(r), missingFields(r), sloppyFields(r), sloppyBodies(r))
	}
	for _, r := range slices.Concat(adminRequests(), nameServerRequests()) {
		r.isAdmin = true
		all = append(all, r)
		all = slices.Concat(all, unknownNames(r), sloppyHeaders(r), missingFields(r))
	}
	all = append(all, sloppyBodies(createGroup)...)
	return append(all, slices.Concat(unusualValues()...)...)
}

var (
	existingTopic = regexp.MustCompile(`"(orders|\$ownTopic)"`)
	existingGroup = regexp.MustCompile(`"(billing|\$ownGroup)"`)
)

// unknownNames returns r for a topic and for a consumer group that do not exist yet.
func unknownNames(r request) (variants []request) {
	replace := func(existing *regexp.Regexp, unknown, what string) {
		variant, isChanged := r, false
		for field, value := range r.fields {
			if existing.MatchString(toJSON(value)) {
				variant, isChanged = variant.with(field, unknown), true
			}
		}
		if body := string(r.encodeBody()); existing.MatchString(body) {
			variant, isChanged = variant.withBody(existing.ReplaceAllLiteralString(body, toJSON(unknown))), true
		}
		if isChanged {
			variants = append(variants, variant.as("an unknown %s", what))
		}
	}
	replace(existingTopic, "$newTopic", "topic")
	replace(existingGroup, "$newGroup", "group")
	return variants
}

// announcements returns r from clients of other versions and languages.
func announcements(r request) (variants []request) {
	for _, version := range []int{0, 63, 252, 317, 453} {
		variants = append(variants, r.withHeader("version", version).as("version %d", version))
	}
	for _, language := range []any{"CPP", "DOTNET", "PYTHON", "ERLANG", "GO", "RUST", "OTHER", "LUA", "java", 9, nil} {
		variants = append(variants, r.withHeader("language", language).as("language %v", language))
	}
	return append(variants,
		r.withHeader("language", "GO").withHeader("version", 317).as("from the Go client"),
		r.withHeader("language", "other").withHeader("version", 373).as("from the Lua client"),
		r.withHeader("language", absent).withHeader("version", absent).withHeader("flag", absent).as("no announcement"))
}

// sloppyHeaders returns r with fields that are JSON numbers and booleans, or with each way of having no fields.
func sloppyHeaders(r request) (variants []request) {
	if len(r.fields) == 0 {
		for _, none := range []any{absent, nil, "", []any{}} {
			variants = append(variants, r.withHeader("extFields", none).as("extFields %s", describe(none)))
		}
		return variants
	}
	for field, value := range r.fields {
		r = r.with(field, verbatim{value})
	}
	return []request{r.withHeader("remark", nil).as("JSON types")}
}

// missingFields returns r without each of its fields.
func missingFields(r request) (variants []request) {
	for _, field := range slices.Sorted(maps.Keys(r.fields)) {
		variants = append(variants, r.with(field, absent).as("%s absent", field))
	}
	return variants
}

// sloppyFields returns r with each field empty, and with each other spelling of its booleans.
func sloppyFields(r request) (variants []request) {
	for _, field := range slices.Sorted(maps.Keys(r.fields)) {
		values := []any{"", nil}
		if r.fields[field] == false {
			values = append(values, "0", 0, "False")
		}
		for _, value := range values {
			variants = append(variants, r.with(field, verbatim{value}).as("%s %s", field, describe(value)))
		}
	}
	return variants
}

// sloppyBodies returns r with each value of its body missing or of another type, and in fastjson's dialects.
func sloppyBodies(r request) (variants []request) {
	body, isObject := r.body.(object)
	if !isObject {
		return nil
	}
	varyValues(body, "body", func(what string, varied any) {
		variants = append(variants, r.withBody(varied).as("%s", what))
	})

	text := toJSON(body)
	return append(variants,
		r.withBody(regexp.MustCompile(`"(\w+)":`).ReplaceAllString(text, "$1:")).as("bare keys"),
		r.withBody(strings.ReplaceAll(text, `"`, `'`)).as("single quotes"),
		r.withBody(text+"\n").as("a final newline"),
		r.withBody(text+"\x00").as("a final NUL"))
}

// varyValues calls yield with each copy of a JSON value in which one member of one object is changed.
func varyValues(value any, path string, yield func(what string, varied any)) {
	switch value := value.(type) {
	case []any: // of one element
		varyValues(value[0], path, func(what string, varied any) { yield(what, []any{varied}) })
	case object:
		for _, key := range slices.Sorted(maps.Keys(value)) {
			member := path + "." + key
			for _, other := range otherForms(value[key]) {
				yield(member+" "+describe(other), changed(value, key, other))
			}
			varyValues(value[key], member, func(what string, varied any) { yield(what, changed(value, key, varied)) })
		}
	}
}

func otherForms(value any) []any {
	forms := []any{absent, nil}
	switch value := value.(type) {
	case bool:
		number := 0
		if value {
			number = 1
		}
		return append(forms, toText(value), number, toText(number))
	case int:
		return append(forms, toText(value), json.Number(toText(value)+".0"))
	case string:
		return append(forms, "")
	}
	return append(forms, object{}, []any{})
}

func toText(value any) string { return fmt.Sprint(value) }

func describe(value any) string {
	if value == absent {
		return "absent"
	}
	return toJSON(value)
}
