package bench

import (
	"strings"
	"testing"
)

func TestAnEndlessFileIsRefused(t *testing.T) {
	if _, err := newPayload("file:/dev/zero", 1); err == nil || !strings.Contains(err.Error(), "has more than") {
		t.Errorf("got %v", err)
	}
}
