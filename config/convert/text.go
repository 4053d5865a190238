package convert

import (
	"bytes"

	"github.com/raftmq/raftmq/config"
)

// Text is the cluster file in a language, "hcl" or "yaml", with the remarks as comments before it.
func (r *Result) Text(format string) []byte {
	return append(r.Comments(), config.Write(r.Config, config.Writing{Format: format, OnlyChanged: true, Reveal: true})...)
}

// Comments returns the remarks as the head of a cluster file.
func (r *Result) Comments() []byte {
	var out bytes.Buffer
	for i := range r.Remarks {
		if i == 0 {
			out.WriteString("# What differs from the files of RocketMQ:\n#\n")
		}
		out.WriteString("# " + r.Remarks[i].String() + "\n")
	}
	if len(r.Remarks) > 0 {
		out.WriteString("\n")
	}
	return out.Bytes()
}
