package protocol

import "testing"

func TestBooleansOfAllClients(t *testing.T) {
	for text, want := range map[string]bool{"true": true, "True": true, "1": true, "false": false, "0": false, "": false} {
		fields := Fields{{"topic", "orders"}, {"queueId", "0"}, {"m", text}, {"k", text}, {"committed", text}}
		var send SendMessageHeader
		if err := send.Decode(fields); err != nil || send.Batch != want || send.UnitMode != want {
			t.Errorf("a send with %q: %+v, %v", text, send, err)
		}
		var other MaxOffsetHeader // Committed is true by default
		if err := other.Decode(fields); err != nil || other.Committed != (want || text == "") {
			t.Errorf("another header with %q: %+v, %v", text, other, err)
		}
	}
}
