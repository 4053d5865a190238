package benchcmd

import (
	"strings"
	"testing"
)

func TestAnEndlessFileIsRefused(t *testing.T) {
	if _, err := readReport("/dev/zero"); err == nil || !strings.Contains(err.Error(), "is larger than") {
		t.Errorf("got %v", err)
	}
}
