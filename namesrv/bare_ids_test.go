package namesrv

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// bodyFor sends a frame as it is, and returns the body of the response.
func (b *bench) bodyFor(frame []byte) string {
	b.t.Helper()
	conn, err := b.net.Host("application").Dial(b.t.Context(), "ns:9876")
	if err != nil {
		b.t.Fatal(err)
	}
	defer conn.Close()
	if _, err := conn.Write(frame); err != nil {
		b.t.Fatal(err)
	}

	var sizes struct{ Frame, Header uint32 }
	if err := binary.Read(conn, binary.BigEndian, &sizes); err != nil {
		b.t.Fatal(err)
	}
	rest := make([]byte, sizes.Frame-4)
	if _, err := io.ReadFull(conn, rest); err != nil {
		b.t.Fatal(err)
	}
	return string(rest[sizes.Header&0xffffff:])
}

func jsonFrame(code int32, language string, version int32, moreFields string) []byte {
	header := fmt.Sprintf(`{"code":%d,"language":%q,"version":%d,"extFields":{"topic":"orders"%s}}`, code, language, version, moreFields)
	frame := binary.BigEndian.AppendUint32(nil, uint32(4+len(header)))
	frame = binary.BigEndian.AppendUint32(frame, uint32(len(header)))
	return append(frame, header...)
}

func binaryFrame(t *testing.T, code int32, language protocol.Language, version int32) []byte {
	frame, err := remoting.AppendFrame(nil, &remoting.Command{
		Code:      code,
		Language:  language,
		Version:   version,
		Ext:       protocol.Fields{{Key: "topic", Value: "orders"}},
		Serialize: remoting.RocketMQ,
	})
	if err != nil {
		t.Fatal(err)
	}
	return frame
}

func TestOnlyClientsThatNeedThemGetBareBrokerIDs(t *testing.T) {
	const route, cluster = 105, 106
	tests := []struct {
		client string
		frame  []byte
		isBare bool
	}{
		{"Go", jsonFrame(route, "GO", 317, ""), true},
		{"Go with a binary header", binaryFrame(t, route, protocol.Go, 317), true},
		{"Lua", jsonFrame(route, "other", 373, ""), true},
		{"Lua with a binary header", binaryFrame(t, route, protocol.Other, 399), true},
		{"Lua's admin library", jsonFrame(cluster, "other", 373, ""), true},
		{"Go's admin library", jsonFrame(cluster, "GO", 317, ""), false},
		{"Go asking for standard JSON", jsonFrame(route, "GO", 317, `,"acceptStandardJsonOnly":"true"`), false},
		{"another program in Go", jsonFrame(route, "GO", 0, ""), false},
		{"an old Java client", jsonFrame(route, "JAVA", 317, ""), false},
		{"a script with Lua's version", jsonFrame(route, "OTHER", 373, ""), false},
		{"a script with Lua's other version", jsonFrame(cluster, "SHELL", 399, ""), false},
	}
	bubble(t, Options{}, func(b *bench) {
		leader, follower := b.client("leader"), b.client("follower")
		defer leader.Close()
		defer follower.Close()
		b.register(leader, "leader:10911", 0, 1, "orders")
		b.register(follower, "follower:10911", 1, 1, "orders")

		for _, test := range append(tests, tests...) { // the second time from the cache
			want := `"brokerAddrs":{"0":"leader:10911","1":"follower:10911"}`
			if test.isBare {
				want = `"brokerAddrs":{0:"leader:10911",1:"follower:10911"}`
			}
			if body := b.bodyFor(test.frame); !strings.Contains(body, want) || json.Valid([]byte(body)) == test.isBare {
				b.t.Errorf("%s gets %s, want %s", test.client, body, want)
			}
		}
	})
}
