package configcmd

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/vfs"
)

const (
	// foldersDir is created next to the cluster file. It has one folder for each node.
	foldersDir = "nodes"
	// nodeEnvFile tells the systemd unit which node it runs.
	nodeEnvFile = "node.env"
)

func newConfigFolders() *cobra.Command {
	var join []string
	cmd := &cobra.Command{
		Use:   "folders FILE [NODE]",
		Short: "Write a folder for each node, ready to be copied to its machine",
		Long: `Write nodes/NODE beside the cluster file, with what the node's machine needs in /etc/raftmq: the cluster file,
node.env, and the secrets and certificates that the cluster file names. A folder has neither the keys of other
nodes nor that of the CA.

The folders are copies. After you change the cluster file, a secret or a certificate, run the command again to
update them. For a node that the cluster file does not list, give its name and the --join addresses that
raftmq node add has printed.`,
		Example: "  raftmq config folders cluster.hcl\n  raftmq config folders cluster.hcl n3 --join 10.0.0.10:40911,10.0.0.11:40911",
		Args:    command.Usage(cobra.RangeArgs(1, 2)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(join) > 0 && len(args) < 2 {
				return command.Usagef("--join is for one added node: give its name after the cluster file")
			}
			for _, address := range join {
				if err := config.CheckForm("address", address); err != nil {
					return command.Usagef("--join: %w", err)
				}
			}
			folders, err := writeFolders(cmd, args[0], args[1:], join)
			if err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "wrote %s\n", strings.Join(folders, ", "))
			return command.PrintJSON(cmd, prepared{folders})
		},
	}
	cmd.Flags().StringSliceVar(&join, "join", nil, "Raft `ADDRESSES` through which an added node finds the cluster")
	return command.WithJSON(cmd)
}

// folderFile is one file of a node's folder.
type folderFile struct {
	name string // relative to the folder
	text []byte
	mode fs.FileMode
}

// writeFolders writes the folders of nodes, and returns their paths. Without nodes, it writes those of the cluster
// file's nodes and of the added nodes that have one. It writes nothing unless it can read all files.
func writeFolders(cmd *cobra.Command, file string, nodes, join []string) (folders []string, err error) {
	absolute, err := filepath.Abs(file)
	if err != nil {
		return nil, err
	}
	loaded, err := config.Load(config.Source{File: absolute})
	if err != nil {
		return nil, err
	}
	c, root := &loaded.WithLayout(nil).Config, filepath.Join(filepath.Dir(file), foldersDir)
	if len(nodes) == 0 {
		nodes = slices.Compact(slices.Sorted(slices.Values(append(c.Nodes(), nodesWithFolders(root)...))))
	}
	contents := map[string][]folderFile{}
	for _, node := range nodes {
		if err := config.CheckForm("name", node); err != nil {
			return nil, command.Usagef("%w", err)
		}
		folder := filepath.Join(root, node)
		hasEnv := exists(filepath.Join(folder, nodeEnvFile)) // it may have the addresses of an earlier --join
		if !hasEnv && len(join) == 0 && !slices.Contains(c.Nodes(), node) {
			return nil, command.Usagef("%s does not list node %s; for an added node, give the --join addresses that raftmq node add has printed", file, node)
		}
		if contents[folder], err = readNodeFiles(cmd, absolute, c, node); err != nil {
			return nil, err
		}
		if !hasEnv || len(join) > 0 {
			contents[folder] = append(contents[folder], nodeEnv(node, join))
		}
		folders = append(folders, folder)
	}
	if err := os.MkdirAll(root, 0o700); err != nil {
		return nil, err
	}
	for _, folder := range folders {
		for _, f := range contents[folder] {
			if err := f.writeInto(folder); err != nil {
				return nil, err
			}
		}
	}
	if config.Format(file) != "hcl" {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning: the systemd units read cluster.hcl; change their ExecStart to cluster.yaml")
	}
	return folders, nil
}

func nodesWithFolders(root string) (nodes []string) {
	entries, _ := os.ReadDir(root) // it may not exist yet
	for _, entry := range entries {
		if exists(filepath.Join(root, entry.Name(), nodeEnvFile)) {
			nodes = append(nodes, entry.Name())
		}
	}
	return nodes
}

func nodeEnv(node string, join []string) folderFile {
	text := "RAFTMQ_NODE=" + node + "\n"
	if len(join) > 0 {
		text += "RAFTMQ_JOIN=" + strings.Join(join, ",") + "\n"
	}
	return folderFile{nodeEnvFile, []byte(text), 0o644}
}

// readNodeFiles reads the cluster file, and the files in its directory that it names for a node.
func readNodeFiles(cmd *cobra.Command, file string, c *config.Config, node string) ([]folderFile, error) {
	own, err := readFolderFile(file, "cluster."+config.Format(file))
	if err != nil {
		return nil, err
	}
	files := []folderFile{own}
	for _, path := range namedFiles(c, node) {
		name, err := filepath.Rel(filepath.Dir(file), path)
		if err != nil || !filepath.IsLocal(name) {
			fmt.Fprintf(cmd.ErrOrStderr(), "warning: node %s also needs %s, which is outside the cluster file's directory\n", node, path)
			continue
		}
		f, err := readFolderFile(path, name)
		if errors.Is(err, fs.ErrNotExist) && path == c.TLS.Of(node).CertFile {
			return nil, fmt.Errorf("%w; issue it with: raftmq config certificate %s --hosts HOST", err, node)
		} else if err != nil {
			return nil, err
		}
		files = append(files, f)
	}
	return files, nil
}

// namedFiles returns the files that a configuration names for a node's machine, each once. The machines of the cluster
// file's own nodes also run the NameServers.
func namedFiles(c *config.Config, node string) (paths []string) {
	own := c.TLS.Of(node)
	all := []string{
		own.CertFile, own.KeyFile, own.CAFile,
		c.Namesrv.SecretFile, c.Namesrv.SecondSecretFile, c.Admin.TokenFile, c.Admin.SecondTokenFile, c.Admin.PasswordFile,
		c.Tier.AccessKeyFile, c.Tier.SecretKeyFile, c.Tier.SessionTokenFile, c.Tier.CAFile, c.Tier.CredentialsFile, c.Tier.WebIdentityTokenFile,
	}
	if slices.Contains(c.Nodes(), node) {
		nameServer := c.TLS.Of(config.NameServerNode)
		all = append(all, nameServer.CertFile, nameServer.KeyFile, nameServer.CAFile)
	}
	for _, g := range c.Brokers {
		all = append(all, g.Raft.SecretFile, g.Raft.SecondSecretFile)
	}
	for _, path := range all {
		if path != "" && !slices.Contains(paths, path) {
			paths = append(paths, path)
		}
	}
	return paths
}

func readFolderFile(path, name string) (folderFile, error) {
	info, err := os.Stat(path)
	if err != nil {
		return folderFile{}, err
	}
	text, err := os.ReadFile(path)
	return folderFile{name, text, info.Mode().Perm()}, err
}

// writeInto replaces an earlier copy, including its permissions.
func (f folderFile) writeInto(folder string) error {
	path := filepath.Join(folder, f.name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return vfs.WriteNew(path, f.text, f.mode)
}
