package server

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/raftmq/raftmq/config"
)

func TestDataOfAnOpenStartIsNotTakenForSecure(t *testing.T) {
	var open, secure config.Loaded
	dir := t.TempDir()
	open.DataDir, secure.DataDir, secure.Node, secure.Admin.PasswordFile = dir, dir, "n0", filepath.Join(dir, firstPasswordFile)
	if err := errors.Join(writeFirstPassword(&secure, "p"), removeFirstPassword(&open), os.Mkdir(secure.NodeDir("n0"), 0o700)); err != nil {
		t.Fatal(err)
	}
	if writeFirstPassword(&secure, "p") == nil {
		t.Error("authenticationEnabled is accepted for data without users")
	}
}
