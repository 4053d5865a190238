package cli

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/tlsport"
	"github.com/raftmq/raftmq/config"
)

// newConfigCertificate makes the command that certifies one more node or client.
func newConfigCertificate() *cobra.Command {
	var dir string
	var hosts []string
	cmd := &cobra.Command{
		Use:   "certificate NAME",
		Short: "Make the certificate of one more node or client",
		Long: `Make a certificate, signed by the authority that config init --tls has made: NAME.pem and NAME.key, beside ca.pem and ca.key. --hosts are the addresses at which
others reach a node. Without them it is the certificate of a client, for Java also as NAME.p12.`,
		Example: "  raftmq config certificate n3 --hosts 10.0.0.13\n  raftmq config certificate billing --dir /etc/raftmq/tls",
		Args:    command.Usage(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			name := args[0]
			if err := config.CheckForm("name", name); err != nil {
				return command.Usagef("%w", err)
			}
			for i := range hosts {
				hosts[i] = strings.TrimSpace(hosts[i])
				if err := checkHost("--hosts", hosts[i]); err != nil {
					return err
				}
			}
			authority, err := tlsport.LoadAuthority(filepath.Join(dir, "ca.pem"), filepath.Join(dir, "ca.key"))
			if err != nil {
				return fmt.Errorf("%w\nname the directory that config init --tls has made with --dir", err)
			}
			for _, end := range []string{".pem", ".key", ".p12"} { // a new key beside an old certificate would be of no use
				if file := filepath.Join(dir, name+end); exists(file) {
					return fmt.Errorf("%s exists; move it away to replace it (%w)", file, fs.ErrExist)
				}
			}
			if err := writeCertificate(dir, authority, name, hosts); err != nil {
				return err
			}
			whose := "of a client"
			if len(hosts) > 0 {
				whose = "of a node at " + strings.Join(hosts, ", ")
			}
			fmt.Fprintf(cmd.OutOrStdout(), "wrote %s and its key, the certificate %s\n", filepath.Join(dir, name+".pem"), whose)
			return nil
		},
	}
	cmd.Flags().StringVar(&dir, "dir", certificatesDir, "`DIRECTORY` of the authority, where the new files go")
	cmd.Flags().StringSliceVar(&hosts, "hosts", nil, "`HOSTS` at which others reach the node")
	return cmd
}

func exists(file string) bool {
	_, err := os.Lstat(file)
	return err == nil
}
