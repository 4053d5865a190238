package command

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/config"
)

// ReadSecret returns the password in a file; see [config.ReadPassword].
func ReadSecret(file string) (string, error) { return config.ReadPassword(file) }

// WarnOfPassword prints a warning if a password that is about to be set has characters that were probably not meant.
// source names its file or variable.
func WarnOfPassword(cmd *cobra.Command, source, password string) {
	if doubt := config.PasswordDoubt(password); doubt != "" {
		fmt.Fprintf(cmd.ErrOrStderr(), "warning: the password from %s %s; if that is not intended, correct it and set the password again\n", source, doubt)
	}
}
