package configcmd

import (
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/config"
)

// document returns a configuration as a JSON value with the structure of a YAML cluster file.
func document(c config.Config, how config.Writing) (map[string]any, error) {
	how.Format = "yaml"
	return command.ParseYAML(config.Write(c, how))
}

// checkFormat validates -o of a command that prints a cluster file.
func checkFormat(format string) error {
	if format != "hcl" && format != "yaml" && format != "json" {
		return command.Usagef("--output %s: use hcl or yaml for a cluster file, or json", format)
	}
	return nil
}

// shown is the JSON output of config show.
type shown struct {
	Config  map[string]any    `json:"config"`
	Origins map[string]string `json:"origins"` // by dotted key
}

// conversion is the JSON output of config convert.
type conversion struct {
	Config  map[string]any `json:"config"`
	Remarks []remark       `json:"remarks"`
}

type remark struct {
	Places []string `json:"places,omitempty"` // FILE:LINE
	Key    string   `json:"key"`
	Value  string   `json:"value,omitempty"`
	Text   string   `json:"text"`
}

// initialization is the JSON output of config init: the files, or the configuration if no file was named.
type initialization struct {
	File         string         `json:"file,omitempty"`
	Secrets      []string       `json:"secret_files,omitempty"`
	Certificates string         `json:"certificates_dir,omitempty"`
	Config       map[string]any `json:"config,omitempty"`
	Context      string         `json:"context,omitempty"`
	Manifest     string         `json:"manifest_file,omitempty"` // with the Secrets for Kubernetes
	Folders      []string       `json:"folders,omitempty"`       // one for each node
}

// prepared is the JSON output of config folders.
type prepared struct {
	Folders []string `json:"folders"`
	Deleted []string `json:"deleted,omitempty"` // files
}

// issued is the JSON output of config certificate.
type issued struct {
	Certificate string   `json:"certificate_file"`
	Key         string   `json:"key_file"`
	KeyStore    string   `json:"key_store_file,omitempty"` // only for a client
	Hosts       []string `json:"hosts,omitempty"`
}

// ensured is the JSON output of config secret.
type ensured struct {
	Name      string `json:"name"`
	AddedKeys int    `json:"added_keys"`
}

// validation is one element of the JSON output of config validate.
type validation struct {
	File         string    `json:"file"`
	Valid        bool      `json:"valid"`
	BrokerGroups []string  `json:"broker_groups,omitempty"`
	Nodes        []string  `json:"nodes,omitempty"`
	Problems     []problem `json:"problems"`
	Warnings     []problem `json:"warnings"`
}

type problem struct {
	Key     string `json:"key,omitempty"`
	Message string `json:"message"`
	Hint    string `json:"hint,omitempty"`
	Line    int    `json:"line,omitempty"`
	Column  int    `json:"column,omitempty"`
}

func problemsOf(all config.Problems) []problem {
	converted := make([]problem, len(all))
	for i, p := range all {
		converted[i] = problem{Key: p.Key, Message: p.Message, Hint: p.Hint, Line: p.Line, Column: p.Column}
	}
	return converted
}
