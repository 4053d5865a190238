package config

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestJSONEscapesAreRead(t *testing.T) {
	for written, want := range map[string]string{`a\/b`: "a/b", `\ud83d\uDE00`: "😀", `\\/\\ud83d`: `\/\ud83d`, `\u8ba2\"\n`: "订\"\n"} {
		var got struct {
			Value string `key:"value"`
		}
		if problems := DecodeDocument("f", "yaml", []byte("{\n\t\"value\":\""+written+"\"\n}"), nil, &got); problems != nil || got.Value != want {
			t.Errorf("%s: got %q, %v, want %q", written, got.Value, problems, want)
		}
	}
}

func TestFilesThatUsersNameAreBounded(t *testing.T) {
	name := filepath.Join(t.TempDir(), "large")
	if err := errors.Join(os.WriteFile(name, nil, 0o600), os.Truncate(name, fileBytesMax+1)); err != nil {
		t.Fatal(err)
	}
	_, ofFile := ReadFile(name)
	_, ofText := ReadText(name)
	_, ofPassword := ReadPassword(name)
	for _, err := range []error{ofFile, ofText, ofPassword} {
		if !strings.Contains(fmt.Sprint(err), name+": the file is larger than") {
			t.Errorf("got %v", err)
		}
	}
}

func TestLocalPartsAreNamed(t *testing.T) {
	dir := t.TempDir()
	name, token := filepath.Join(dir, "c.yaml"), filepath.Join(dir, "admin.token")
	text := fmt.Sprintf("data_dir: ${DATA:-/data}\nadmin: {token_file: %q}\nnamesrv: {secret_file: namesrv.secret}\n", token)
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := Load(Source{File: name, Env: []string{}})
	if err != nil {
		t.Fatal(err)
	}
	if got, want := c.LocalParts(), []string{"${DATA}", token}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
