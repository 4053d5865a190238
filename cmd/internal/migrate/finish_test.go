package migrate

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/remoting/protocol"
)

func TestConcernsOfClients(t *testing.T) {
	for want, a := range map[string]application{
		"^$":                                        {Connection: protocol.Connection{Language: "JAVA", Version: 409}},
		"^its clients are not listed.*moved$":       {group: proxyGroup, consumes: true, broadcasts: true},
		"^Java 5.6.0 is not tested$":                {Connection: protocol.Connection{Language: "JAVA", Version: 533}},
		"cannot log in.*no TLS.*any fail-over":      {Connection: protocol.Connection{Language: "JAVA", Version: 273}, consumes: true},
		"to 2.1.2.*no TLS.*any fail-over":           {Connection: protocol.Connection{Language: "GO", Version: 317}, consumes: true},
		"2.1.0 is.*no TLS.*any fail-over":           {Connection: protocol.Connection{Language: "CPP"}, consumes: true},
		"PHP are not tested.*floating.*own offsets": {Connection: protocol.Connection{Language: "PHP"}, consumes: true, broadcasts: true},
	} {
		if got := strings.Join(a.concerns(), "; "); !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("%+v: got %q, want %s", a, got, want)
		}
	}
}

func TestFromTheDryRunToTheFinish(t *testing.T) {
	old, new := startTwo(t)
	if _, err := new.Invoke(t.Context(), leader(t, new), protocol.CodeUpdateBrokerConfig, nil, []byte("fileReservedTime=24")); err != nil {
		t.Fatal(err)
	}
	var retained protocol.TopicConfigList
	for name, retention := range map[string]string{"short": "90m", "long": "2d"} {
		retained.TopicConfigList = append(retained.TopicConfigList,
			protocol.TopicConfig{TopicName: name, ReadQueueNums: 1, WriteQueueNums: 1, Perm: 6, Attributes: map[string]string{"retention": retention}})
	}
	if _, err := old.Invoke(t.Context(), leader(t, old), protocol.CodeUpdateAndCreateTopicList, nil, retained.Encode()); err != nil {
		t.Fatal(err)
	}
	old.create("T", "g")
	old.send("T", "a", "b", "c")
	old.reads("g", "T", 1)
	fresh := func() *Mirror {
		m := NewMirror(old.Client, new.Client, Options{})
		m.census.settle = 0
		return m
	}
	r, err := fresh().Compare(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"topic long: its own retention", "for 1d instead of 3d", "about 1 MiB for the copy"} {
		if got := fmt.Sprint(r.Differences); !strings.Contains(got, want) || strings.Contains(got, "not examined") {
			t.Errorf("the differences are %s, want %q", got, want)
		}
	}
	if _, err := fresh().Finish(t.Context()); !strings.Contains(fmt.Sprint(err), "still needed") {
		t.Fatalf("before the copy: %v", err)
	}
	once(t, old.Client, new.Client)
	old.reads("g", "T", 2) // after the copy has ended
	for range 2 {
		if r, err := fresh().Finish(t.Context()); err != nil || !r.Finished {
			t.Fatalf("after the copy: %+v, %v", r, err)
		}
	}
	if _, err := fresh().Run(t.Context()); !errors.Is(err, ErrFinished) {
		t.Errorf("a later run: %v", err)
	}
	new.has("g", "T", "c")
	brokers, err := read(t.Context(), new.Client, false)
	if err != nil {
		t.Fatal(err)
	}
	if b := brokers[0]; len(b.progressGroups) > 0 || b.topics["short"].Attributes["retention"] != "90m" || b.topics["long"].Attributes["retention"] != "" {
		t.Errorf("the new cluster has %v and %v", b.progressGroups, b.topics)
	}
}
