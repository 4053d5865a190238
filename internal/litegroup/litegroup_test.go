package litegroup

import "testing"

func TestAttributesAreDecoded(t *testing.T) {
	for _, tt := range []struct {
		name, value string
		refused     bool
		want        Config
	}{
		{name: AttributeParent, value: "chat", want: Config{Parent: "chat"}},
		{name: AttributeParent, value: ""},
		{name: AttributeModel, value: "Exclusive", want: Config{Exclusive: true}},
		{name: AttributeModel, value: "exclusive", refused: true},
		{name: AttributeWildcard, value: "true", want: Config{Wildcard: true}},
		{name: AttributeWildcard, value: "*", want: Config{Wildcard: true}},
		{name: AttributeWildcard, value: "false"},
		{name: AttributeQuota, value: "1", want: Config{Quota: 1}},
		{name: AttributeQuota, value: "50000", want: Config{Quota: QuotaMax}},
		{name: AttributeQuota, value: "-1"},
		{name: AttributeQuota, value: "0", refused: true},
		{name: AttributeQuota, value: "50001", refused: true},
		{name: AttributeEvents, value: "10"},
		{name: AttributeEvents, value: "9", refused: true},
		{name: AttributeResetOnTakeover, value: "true", want: Config{ResetOnTakeover: true}},
		{name: AttributeResetOnUnsubscribe, value: "true", want: Config{ResetOnUnsubscribe: true}},
		{name: AttributeResetOnUnsubscribe, value: "yes", refused: true},
	} {
		if tt.want.Quota == 0 {
			tt.want.Quota = QuotaDefault
		}
		if got, err := Of(map[string]string{tt.name: tt.value}), Check(tt.name, tt.value); got != tt.want || (err != nil) != tt.refused {
			t.Errorf("%s=%s: %+v, %v", tt.name, tt.value, got, err)
		}
	}
	if Check(AttributeParent, "a b") == nil || CheckTogether(map[string]string{AttributeWildcard: "true", AttributeModel: Exclusive}) == nil {
		t.Error("an illegal parent or an exclusive wildcard group is accepted")
	}
}
