package configcmd

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/node/tlsport"
	"github.com/raftmq/raftmq/config"
)

// newConfigCertificate returns the command that issues a certificate for an additional node or client.
func newConfigCertificate() *cobra.Command {
	var dir string
	var hosts []string
	cmd := &cobra.Command{
		Use:   "certificate NAME",
		Short: "Issue a certificate for an additional node or client",
		Long: `Issue a certificate signed by the CA that config init --tls created. NAME.pem and NAME.key are written next to
ca.pem and ca.key.

For a node certificate, list the node's addresses in --hosts. Without --hosts the command issues a client
certificate, and also writes NAME.p12 for Java.`,
		Example: "  raftmq config certificate n3 --hosts 10.0.0.13\n  raftmq config certificate billing --dir /etc/raftmq/tls",
		Args:    command.Usage(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			name := args[0]
			if err := config.CheckForm("name", name); err != nil {
				return command.Usagef("%w", err)
			}
			for i := range hosts {
				hosts[i] = strings.TrimSpace(hosts[i])
				if err := command.CheckHost("--hosts", strings.TrimPrefix(hosts[i], "*.")); err != nil {
					return err
				}
			}

			authority, err := tlsport.LoadAuthority(filepath.Join(dir, "ca.pem"), filepath.Join(dir, "ca.key"))
			if err != nil {
				return fmt.Errorf("%w\nuse --dir to specify the directory that config init --tls created", err)
			}
			for _, end := range []string{".pem", ".key", ".p12"} { // a new key beside an old certificate would be of no use
				if file := filepath.Join(dir, name+end); exists(file) {
					return fmt.Errorf("%s exists; move it away to replace it (%w)", file, fs.ErrExist)
				}
			}
			if err := writeCertificate(dir, authority, name, hosts); err != nil {
				return err
			}

			base := filepath.Join(dir, name)
			result := issued{Certificate: base + ".pem", Key: base + ".key", KeyStore: base + ".p12", Hosts: hosts}
			whose := "for a client"
			if len(hosts) > 0 {
				whose, result.KeyStore = "for a node at "+strings.Join(hosts, ", "), ""
			}
			fmt.Fprintf(cmd.OutOrStdout(), "wrote %s and its key: a certificate %s\n", result.Certificate, whose)
			return command.PrintJSON(cmd, result)
		},
	}

	cmd.Flags().StringVar(&dir, "dir", certificatesDir, "`DIRECTORY` of the CA; the new files are written there")
	cmd.Flags().StringSliceVar(&hosts, "hosts", nil, "`HOSTS` (names or IP addresses) of the node")
	return command.WithJSON(cmd)
}

func exists(file string) bool {
	_, err := os.Lstat(file)
	return err == nil
}
