package console

import (
	"bytes"
	"encoding/json"
	"flag"
	"net/http"
	"net/http/httptest"
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/health"
	"github.com/raftmq/raftmq/internal/topicattr"
)

var update = flag.Bool("update", false, "write openapi.json")

// The description of the API is what the rows of its handlers say.
func TestDescription(t *testing.T) {
	d := describe(New(Options{}).handlers.api())
	var made bytes.Buffer
	e := json.NewEncoder(&made)
	e.SetEscapeHTML(false)
	e.SetIndent("", " ")
	if err := e.Encode(d); err != nil {
		t.Fatal(err)
	}
	if *update {
		if err := os.WriteFile("openapi.json", made.Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if !bytes.Equal(made.Bytes(), description) {
		t.Error("openapi.json is not what the handlers are; go test ./console -run TestDescription -update makes it")
	}
}

type object = map[string]any

// describer makes schemas of Go types. Structs with names stand once, under components.
type describer struct{ schemas object }

var wildcard = regexp.MustCompile(`\{(\w+)\}`)

func describe(rows []route) object {
	d := &describer{object{}}
	paths := object{}
	for _, r := range rows {
		if paths[r.path] == nil {
			paths[r.path] = object{}
		}
		paths[r.path].(object)[strings.ToLower(r.method)] = d.operation(r)
	}
	d.refine()
	return object{"openapi": "3.1.0", "info": object{"title": "raftmq admin port", "version": "1"}, "paths": paths, "components": object{"schemas": d.schemas}}
}

// refine adds what the Go types do not show: the values of some texts, and what is null when it is not known.
// It uses the keyword nullable, because clients of earlier releases expect each type to be one name.
func (d *describer) refine() {
	property := func(schema, name string) object {
		return d.schemas[schema].(object)["properties"].(object)[name].(object)
	}
	property("health.Report", "status")["enum"] = []health.Severity{health.OK, health.Warning, health.Critical}
	property("health.Finding", "severity")["enum"] = []health.Severity{health.Warning, health.Critical}
	property("admin.Subscription", "status")["enum"] = []string{"active", "idle", "abandoned"}
	property("console.GroupResult", "status")["enum"] = []string{"done", "failed", "unknown"}
	property("console.Message", "encoding")["enum"] = []string{"text", "base64"}
	property("console.ConsumerGroup", "lite_mode")["enum"] = topicattr.LiteModes
	property("broker.Consumer", "lite_mode")["enum"] = topicattr.LiteModes

	property("console.Nodes", "members")["nullable"] = true
	property("console.Nodes", "silent")["nullable"] = true
	property("console.NodeConfiguration", "settings")["nullable"] = true
	property("console.NodeConfiguration", "overrides")["nullable"] = true
	property("console.Series", "values")["additionalProperties"].(object)["items"].(object)["nullable"] = true
}

func (d *describer) operation(r route) object {
	content := func(v any) object { return object{"application/json": object{"schema": d.schema(reflect.TypeOf(v))}} }
	ok := object{"description": "done"}
	if r.answer != nil {
		ok["content"] = content(r.answer)
	}
	o := object{"summary": r.summary, "responses": object{"200": ok, "default": object{"description": "why not", "content": content(Failure{})}}}
	if r.body != nil {
		o["requestBody"] = object{"required": true, "content": content(r.body)}
	}
	parameters := []object{}
	for _, name := range wildcard.FindAllStringSubmatch(r.path, -1) {
		parameters = append(parameters, object{"name": name[1], "in": "path", "required": true, "schema": object{"type": "string"}})
	}
	for _, name := range r.query {
		parameters = append(parameters, object{"name": name, "in": "query", "schema": object{"type": "string"}})
	}
	if len(parameters) > 0 {
		o["parameters"] = parameters
	}
	return o
}

func (d *describer) schema(t reflect.Type) object {
	switch {
	case t == reflect.TypeFor[time.Time]():
		return object{"type": "string", "format": "date-time"}
	case t.Kind() == reflect.Pointer:
		return d.schema(t.Elem())
	}
	switch t.Kind() {
	case reflect.Bool:
		return object{"type": "boolean"}
	case reflect.String:
		return object{"type": "string"}
	case reflect.Float32, reflect.Float64:
		return object{"type": "number"}
	case reflect.Slice:
		return object{"type": "array", "items": d.schema(t.Elem())}
	case reflect.Map:
		return object{"type": "object", "additionalProperties": d.schema(t.Elem())}
	case reflect.Struct:
		if t.Name() == "" {
			return object{"type": "object"}
		}
		name := t.PkgPath()[strings.LastIndex(t.PkgPath(), "/")+1:] + "." + t.Name()
		if d.schemas[name] == nil {
			properties, required := object{}, []string{}
			d.schemas[name] = object{"type": "object", "properties": properties}
			d.fields(t, properties, &required)
			if len(required) > 0 {
				d.schemas[name].(object)["required"] = required
			}
		}
		return object{"$ref": "#/components/schemas/" + name}
	}
	return object{"type": "integer"}
}

func (d *describer) fields(t reflect.Type, properties object, required *[]string) {
	for i := range t.NumField() {
		f := t.Field(i)
		name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		switch {
		case f.Anonymous && name == "":
			d.fields(f.Type, properties, required)
		case f.IsExported() && name != "-":
			if name == "" {
				name = f.Name
			}
			properties[name] = d.schema(f.Type)
			if options == "" {
				*required = append(*required, name)
			}
		}
	}
}

// What is asked for without a member here is refused with a reason, by every row.
func TestEveryRequestIsAnswered(t *testing.T) {
	s := New(Options{})
	for _, row := range s.handlers.api() {
		if row.path == "/v1/nodes" || !strings.Contains(row.path, "{group}") {
			continue
		}
		r := httptest.NewRequest(row.method, wildcard.ReplaceAllString(row.path, "none"), strings.NewReader("{}"))
		r.RemoteAddr, r.Host = "127.0.0.1:1", "127.0.0.1:2"
		w := httptest.NewRecorder()
		s.Handler().ServeHTTP(w, r)
		var f Failure
		if err := json.Unmarshal(w.Body.Bytes(), &f); err != nil || w.Code != http.StatusNotFound || f.Error == "" {
			t.Errorf("%s %s: %d %s", row.method, row.path, w.Code, w.Body)
		}
	}
}
