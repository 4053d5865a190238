package configcmd

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/config"
)

const (
	// foldersDir is created next to the cluster file. It has one folder for each node.
	foldersDir = "nodes"
	// nodeEnvFile tells the systemd unit which node it runs.
	nodeEnvFile = "node.env"
)

func newConfigFolders() *cobra.Command {
	var join []string
	var remove bool
	cmd := &cobra.Command{
		Use:   "folders FILE [NODE]",
		Short: "Write a folder for each node, ready to be copied to its machine",
		Long: `Write nodes/NODE beside the cluster file, with what the node's machine needs in /etc/raftmq: the cluster file,
node.env, and the secrets and certificates that the cluster file names. A folder has neither the keys of other
nodes nor that of the CA.

The folders are copies. After you change the cluster file, a secret or a certificate, run the command again to
update them. For a node that the cluster file does not list, give its name and the --join addresses that
raftmq node add has printed.

The command deletes the copies that a node no longer needs, and the folders of nodes that have left the cluster
file. After raftmq node remove, give the node's name and --remove. It never deletes or replaces a file that it did
not write, or that you have changed.`,
		Example: "  raftmq config folders cluster.hcl\n  raftmq config folders cluster.hcl n3 --join 10.0.0.10:40911,10.0.0.11:40911\n" +
			"  raftmq config folders cluster.hcl n0 --remove",
		Args: command.Usage(cobra.RangeArgs(1, 2)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(join) > 0 && len(args) < 2 {
				return command.Usagef("--join is for one added node: give its name after the cluster file")
			}
			if remove && (len(args) < 2 || len(join) > 0) {
				return command.Usagef("--remove is for one node: give its name after the cluster file, and no --join")
			}
			for _, address := range join {
				if err := config.CheckForm("address", address); err != nil {
					return command.Usagef("--join: %w", err)
				}
			}

			var result prepared
			var err error
			if remove {
				result, err = removeFolder(cmd, args[0], args[1])
			} else {
				result, err = writeFolders(cmd, args[0], args[1:], join)
			}

			if len(result.Deleted) > 0 {
				fmt.Fprintf(cmd.OutOrStdout(), "deleted %s\n", strings.Join(result.Deleted, ", "))
			}
			if err != nil {
				return err
			}
			if len(result.Folders) > 0 {
				fmt.Fprintf(cmd.OutOrStdout(), "wrote %s\n", strings.Join(result.Folders, ", "))
			}
			return command.PrintJSON(cmd, result)
		},
	}

	cmd.Flags().StringSliceVar(&join, "join", nil, "Raft `ADDRESSES` through which an added node finds the cluster")
	cmd.Flags().BoolVar(&remove, "remove", false, "delete the folder of a node that has left the cluster")
	return command.WithJSON(cmd)
}

// folderFile is one file of a node's folder.
type folderFile struct {
	name string // relative to the folder
	text []byte
	mode fs.FileMode
}

// writeFolders updates the folders of nodes. Without nodes, it updates those of the cluster file's nodes and of the
// added nodes that have one, and deletes those of the nodes that have left the file. It changes nothing unless it can
// read all files, and may replace all copies.
func writeFolders(cmd *cobra.Command, file string, nodes, join []string) (result prepared, err error) {
	absolute, err := filepath.Abs(file)
	if err != nil {
		return result, err
	}
	loaded, err := config.Load(config.Source{File: absolute})
	if err != nil {
		return result, err
	}
	if parts := loaded.LocalParts(); len(parts) > 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "warning: these may mean something else on the machines: %s\n"+
			"write paths relative to the cluster file, and set variables in /etc/raftmq/variables.env\n", strings.Join(parts, ", "))
	}

	c, root := &loaded.WithLayout(nil).Config, filepath.Join(filepath.Dir(file), foldersDir)
	record, err := readFolderRecord(root)
	if err != nil {
		return result, err
	}
	var gone []string
	if len(nodes) == 0 {
		nodes, gone = currentNodes(c, record)
	}

	contents := map[string][]folderFile{}
	for _, node := range nodes {
		if err := config.CheckForm("name", node); err != nil {
			return result, command.Usagef("%w", err)
		}
		hasEnv := exists(filepath.Join(root, node, nodeEnvFile)) // it may have the addresses of an earlier --join
		if !hasEnv && len(join) == 0 && !slices.Contains(c.Nodes(), node) {
			return result, command.Usagef("%s does not list node %s; for an added node, give the --join addresses that raftmq node add has printed", file, node)
		}
		if contents[node], err = readNodeFiles(cmd, absolute, c, node); err != nil {
			return result, err
		}
		if !hasEnv || len(join) > 0 {
			contents[node] = append(contents[node], nodeEnv(node, join))
		}
		for _, f := range contents[node] {
			if _, err := record.mayWrite(node, f); err != nil {
				return result, err
			}
		}
	}

	if err := os.MkdirAll(root, 0o700); err != nil {
		return result, err
	}
	result.Folders = []string{}
	for _, node := range nodes {
		err = errors.Join(err, updateFolder(cmd, record, node, contents[node]))
		result.Folders = append(result.Folders, filepath.Join(root, node))
	}
	for _, node := range gone {
		err = errors.Join(err, record.prune(cmd.ErrOrStderr(), node))
	}
	result.Deleted = record.deleted
	return result, errors.Join(err, record.save())
}

// updateFolder makes a node's folder hold files and node.env, and nothing else that was written before.
func updateFolder(cmd *cobra.Command, record *folderRecord, node string, files []folderFile) error {
	delete(record.Removed, node)
	keep := []string{nodeEnvFile}
	for _, f := range files {
		if err := record.write(node, f); err != nil {
			return err
		}
		keep = append(keep, filepath.ToSlash(f.name))
	}
	return record.prune(cmd.ErrOrStderr(), node, keep...)
}

// removeFolder deletes a node's folder, and keeps later runs from writing it again. The cluster file may still list a
// node that was removed.
func removeFolder(cmd *cobra.Command, file, node string) (prepared, error) {
	record, err := readFolderRecord(filepath.Join(filepath.Dir(file), foldersDir))
	if err != nil {
		return prepared{}, err
	}
	if record.Files[node] == nil && !record.Removed[node] {
		return prepared{}, command.Usagef("this command has written no folder for node %s in %s", node, record.root)
	}
	record.Removed[node] = true
	err = errors.Join(record.prune(cmd.ErrOrStderr(), node), record.save())
	return prepared{Folders: []string{}, Deleted: record.deleted}, err
}

// currentNodes returns the nodes that need a folder, and those that got one from a cluster file that no longer names
// them. An added node was never in the file, and differs from those by the --join addresses in its node.env.
func currentNodes(c *config.Config, record *folderRecord) (nodes, gone []string) {
	listed, added := c.Nodes(), maps.Collect(c.AddedHosts.All())
	for _, node := range slices.Compact(slices.Sorted(slices.Values(append(nodesWithFolders(record.root), listed...)))) {
		wasListed := record.owns(node, nodeEnvFile) && record.Files[node][nodeEnvFile] == checksum(nodeEnv(node, nil).text)
		switch {
		case record.Removed[node]:
		case wasListed && !slices.Contains(listed, node) && added[node] == "":
			gone = append(gone, node)
		default:
			nodes = append(nodes, node)
		}
	}
	return nodes, gone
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
	text, err := config.ReadFile(path)
	return folderFile{name, text, info.Mode().Perm()}, err
}
