package protocol

import (
	"slices"
	"testing"
)

func TestDoorNames(t *testing.T) {
	for _, c := range []struct {
		name, group string
		id          int
		door        bool
	}{
		{"~broker-a~1", "broker-a", 1, true},
		{"~a~12", "a", 12, true},
		{"~a~b~2", "a~b", 2, true}, // a broker of another make
		{"broker-a", "broker-a", 0, false},
		{"", "", 0, false},
		{"~", "~", 0, false},
		{"~~1", "~~1", 0, false},
		{"~broker-a", "~broker-a", 0, false},
		{"broker-a~1", "broker-a~1", 0, false},
		{"~broker-a~", "~broker-a~", 0, false},
		{"~broker-a~0", "~broker-a~0", 0, false},
		{"~broker-a~01", "~broker-a~01", 0, false},
		{"~broker-a~+1", "~broker-a~+1", 0, false},
		{"~broker-a~-1", "~broker-a~-1", 0, false},
		{"~broker-a~99999999999999999999", "~broker-a~99999999999999999999", 0, false},
	} {
		group, id, ok := ParseDoor(c.name)
		if ok != c.door || id != c.id || (ok && group != c.group) {
			t.Errorf("ParseDoor(%q) = %q, %d, %v", c.name, group, id, ok)
		}
		if ok && DoorName(group, id) != c.name {
			t.Errorf("DoorName(%q, %d) = %q, want %q", group, id, DoorName(group, id), c.name)
		}
		if got := GroupOf(c.name); got != c.group {
			t.Errorf("GroupOf(%q) = %q, want %q", c.name, got, c.group)
		}
	}
}

func TestDoorsSortBehindAllGroups(t *testing.T) {
	groups := []string{"zzz", "||", "a", "Z%", "0"}
	names := slices.Clone(groups)
	for _, g := range groups {
		names = append(names, DoorName(g, 1), DoorName(g, 2))
	}
	slices.Sort(names)
	for i, name := range names {
		if _, _, door := ParseDoor(name); door != (i >= len(groups)) {
			t.Errorf("%q stands at %d of %q", name, i, names)
		}
	}
}

func TestDropDoors(t *testing.T) {
	names := []string{"a", "b", DoorName("a", 1), DoorName("a", 2), DoorName("b", 1)}
	var d TopicRouteData
	for _, name := range names {
		d.BrokerDatas = append(d.BrokerDatas, BrokerData{BrokerName: name})
		d.QueueDatas = append(d.QueueDatas, QueueData{BrokerName: name})
	}
	if !d.DropDoors() || d.DropDoors() {
		t.Error("doors are to be found once")
	}
	if len(d.BrokerDatas) != 2 || len(d.QueueDatas) != 2 || d.BrokerDatas[1].BrokerName != "b" || d.QueueDatas[1].BrokerName != "b" {
		t.Errorf("left are %+v", d)
	}
}

func TestAliasesOffInRegistrations(t *testing.T) {
	body := RegisterBrokerBody{Topics: []TopicConfig{
		{TopicName: "A", Attributes: map[string]string{AttributeAliases: AliasesOff}},
		{TopicName: "B", TopicSysFlag: 2, Attributes: map[string]string{AttributeAliases: AliasesOff}},
		{TopicName: "C", TopicSysFlag: 1, Attributes: map[string]string{AttributeAliases: "on"}},
	}}
	for compressed, encoded := range map[bool][]byte{false: body.Encode(), true: body.EncodeCompressed(true)} {
		got, err := DecodeRegisterBrokerBody(encoded, &RegisterBrokerHeader{Compressed: compressed})
		if err != nil {
			t.Fatal(err)
		}
		for i, want := range body.Topics {
			if c := got.Topics[i]; c.HasAliasesOff() != (c.TopicName != "C") || c.TopicSysFlag != want.TopicSysFlag {
				t.Errorf("compressed %t: got %+v, want %+v", compressed, c, want)
			}
		}
	}
}
