package config

import (
	"bytes"
	_ "embed"
	"fmt"
	"reflect"
	"strings"
)

// Reference is the page of every key with its default, what is allowed and its environment variable, in Markdown.
func Reference() []byte {
	var out bytes.Buffer
	out.WriteString(referenceHead)
	r := reference{out: &out}
	r.block("Top level", "", schemaOf(reflect.TypeFor[Config]()), reflect.ValueOf(Default()), true)
	out.WriteString("\n" + referenceGuide)
	return out.Bytes()
}

const referenceHead = `# Configuration

One file describes the whole cluster, in HCL (` + "`.hcl`" + `) or YAML (` + "`.yaml`" + `, ` + "`.yml`" + `). Both have the same keys. A named block is written
` + "`broker \"NAME\" { … }`" + ` in HCL; in YAML it is a list item with the key ` + "`name`" + ` (` + "`id`" + ` for a peer). Durations (` + "`500ms`" + `, ` + "`1h30m`" + `, ` + "`3d`" + `) and
sizes (` + "`64MiB`" + `) need units, as they do in flags and the HTTP API.
The manual names a key with dots: ` + "`tls.mode`" + ` is the key ` + "`mode`" + ` in the block ` + "`tls`" + `, and ` + "`store.retention`" + ` is within each ` + "`broker`" + ` block.
Files have the blocks, not the dots. Paths are relative to the file. Unknown keys are errors. YAML may use anchors and merge keys, and keep shared
values under top-level keys that begin with x-.

Flags override environment variables, which override the file. Every key outside the broker blocks has an environment variable, shown in the tables. Separate list items
in a variable with ` + "`;`" + `. ` + "`NAMESRV_ADDR`" + ` is used only if the file does not set ` + "`namesrv.addrs`" + `. An unknown ` + "`RAFTMQ_…`" + ` variable is an error, unless the file refers to it,
Kubernetes sets it for a service, or the commands read it (` + "`RAFTMQ_TLS_CA`" + `, ` + "`RAFTMQ_TLS_CERT`" + `, ` + "`RAFTMQ_TLS_KEY`" + `, ` + "`RAFTMQ_SERVER_TOPICS`" + `, ` + "`RAFTMQ_SERVER_GROUPS`" + `, ` + "`RAFTMQ_HEALTH_DIR`" + `).

[Deployment](../deploy/README.md#the-cluster-file) has an example in both formats. Its top-level keys ` + "`nodes`" + ` and ` + "`defaults`" + ` belong to
[the compact form](#the-compact-form).
This page is generated from ` + "`config/config.go`" + ` and ` + "`config/reference_guide.txt`" + `.
`

// referenceGuide is the part of the page that is not made from the schema.
//
//go:embed reference_guide.txt
var referenceGuide string

type reference struct{ out *bytes.Buffer }

// block writes the table of one block, then those of the blocks in it.
func (r *reference) block(title, path string, s *schema, defaults reflect.Value, env bool) {
	fmt.Fprintf(r.out, "\n## %s\n\n| Key | Default | Allowed | Meaning |\n|---|---|---|---|\n", title)
	for _, f := range s.fields {
		if f.block == nil {
			r.row(&f, path, defaults.Field(f.index).Interface(), env)
		} else {
			fmt.Fprintf(r.out, "| `%s` | | block | %s |\n", f.name, f.doc)
		}
	}
	for _, f := range s.fields {
		switch f.kind {
		case block:
			r.block(strings.TrimSpace(path+f.name), path+f.name+" ", f.block, defaults.Field(f.index), env)
		case blocks:
			name := strings.TrimSpace(path + f.name + ` "` + strings.ToUpper(f.label) + `"`)
			r.block(name, name+" ", f.block, itemDefaults(defaults.Field(f.index).Type().Elem()), false)
		}
	}
}

// itemDefaults are the defaults of an item of a labelled list.
func itemDefaults(t reflect.Type) reflect.Value {
	if t == reflect.TypeFor[Broker]() {
		return reflect.ValueOf(DefaultBroker())
	}
	return reflect.New(t).Elem()
}

func (r *reference) row(f *field, path string, value any, env bool) {
	allowed := map[fieldKind]string{boolean: "`true`, `false`", texts: "list", mapping: "CIDR = host:port"}[f.kind]
	switch {
	case f.keyForm == "name":
		allowed = "node = host"
	case len(f.oneOf) > 0:
		allowed = "`" + strings.Join(f.oneOf, "`, `") + "`"
	case f.min != nil:
		allowed = fmt.Sprintf("%s to %s", show(f.min), show(f.max))
	case allowed == "" && f.form != "":
		allowed = map[string]string{"name": "letters, digits, `-`, `_`", "address": "host:port", "listen": "[host]:port", "host": "address without port", "network": "CIDR", "levels": "1s to 365d each"}[f.form]
	}
	w := writer{how: Writing{Format: "hcl"}}
	doc := strings.ReplaceAll(f.doc, "|", "\\|")
	if env {
		doc += " (`" + envName(strings.ReplaceAll(path, " ", ".")+f.name) + "`)"
	}
	fmt.Fprintf(r.out, "| `%s` | `%s` | %s | %s |\n", f.name, w.literal(*f, value), allowed, doc)
}
