package remoting

import (
	"strings"
	"testing"

	"github.com/raftmq/raftmq/remoting/protocol"
)

func TestPackedRequestsKeepTheirFields(t *testing.T) {
	o := NewServer(ServerOptions{}).o
	var many protocol.Fields
	for i := range extFieldsMax {
		many = append(many, protocol.Field{Key: strings.Repeat("k", i), Value: strings.Repeat("\x00é", 300*i)})
	}
	for _, want := range []protocol.Fields{nil, {{Key: "", Value: ""}}, {{Key: "queueOffset", Value: "7"}, {Key: "é", Value: ""}}, many} {
		r := o.newRequest()
		r.Ext, r.Remark = append(r.Ext, want...), "why"
		for range 2 { // it may wait again
			r.Pack()
			if r.Ext != nil || r.room != nil {
				t.Errorf("%d fields: the packed request keeps %d", len(want), len(r.Ext))
			}
			r.Unpack()
			r.Unpack() // does nothing
		}
		if len(r.Ext) != len(want) || r.Remark != "why" {
			t.Fatalf("%d fields became %d, the remark %q", len(want), len(r.Ext), r.Remark)
		}
		for i := range want {
			if r.Ext[i] != want[i] {
				t.Errorf("field %d became %.40q", i, r.Ext[i])
			}
		}
	}
}
