package msgformat

import (
	"fmt"
	"strings"
	"testing"
)

func TestCSVRefusesOtherEncodingsAndEndlessRows(t *testing.T) {
	for text, want := range map[string]string{
		"body\nM\xfcller\n": "UTF-8", "body,tag\nx,\xd2\xd1\n": "UTF-8", "body,keys\nx,\xfc\n": "UTF-8",
		"body,properties.a\nx,\xfc\n": "UTF-8", "body,properties.\xfc\nx,y\n": "UTF-8",
		"body,Gr\xf6\xdfe\nx,\xfc\n":                       "<nil>", // that column is not sent
		"body\nx" + strings.Repeat(",", 3*cellsMax):        "cells",
		"body\n\"" + strings.Repeat(",", 3*cellsMax) + `"`: "<nil>",
	} {
		var last error
		for _, err := range CSV(strings.NewReader(text)) {
			last = err
		}
		if !strings.Contains(fmt.Sprint(last), want) {
			t.Errorf("%.40q: got %v, want %q", text, last, want)
		}
	}
}
