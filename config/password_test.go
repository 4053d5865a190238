package config

import (
	"encoding/binary"
	"path/filepath"
	"strings"
	"testing"
)

func TestPasswordFilesAreReadCleanlyOrExplained(t *testing.T) {
	for _, c := range []struct{ saved, password, doubt string }{
		{"two words\r\n\r\n", "two words", ""},
		{"\ufeffsesame\r", "sesame", ""},
		{utf16File("\ufeffsesame\r\n", binary.LittleEndian), "sesame", ""},
		{"sesame \r\n", "sesame ", "ends with a space"},
		{"\tsesame", "\tsesame", "begins with a tab"},
		{"sesame\u200b", "sesame\u200b", "zero-width space"},
		{`"sesame"`, `"sesame"`, "quotes"},
		{"s\xe9same", "s\ufffdsame", "not UTF-8"},
	} {
		password, err := ReadPassword(writeFile(t, filepath.Join(t.TempDir(), "password"), c.saved))
		doubt := PasswordDoubt(password)
		isNeedless := c.doubt == "" && doubt != ""
		if err != nil || password != c.password || !strings.Contains(doubt, c.doubt) || isNeedless {
			t.Errorf("%q: got %q, %q, %v", c.saved, password, doubt, err)
		}
	}
}
