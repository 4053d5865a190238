package configcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/config"
)

// handover gives files to the user of a service. It is also the JSON output of config prepare.
type handover struct {
	Paths []string `json:"paths"`

	uid, gid int
}

func newConfigPrepare(env command.Environment) *cobra.Command {
	var data bool
	cmd := &cobra.Command{
		Use:   "prepare DIRECTORY USER",
		Short: "Give the user of a service its secrets and its data directory",
		Long: `The systemd units run this as root before a start or a reload. It makes USER the owner of the private secrets and keys
in DIRECTORY that the cluster file there names. If the cluster file or DIRECTORY is private, USER's group may then read it.

With --with-data it also creates data_dir for USER, or hands it over if it is empty. It refuses that while a volume
for it is in /etc/fstab but is not mounted, or if anyone but root can change the settings in DIRECTORY.`,
		Example: "  raftmq config prepare /etc/raftmq raftmq --with-data",
		Args:    command.Usage(cobra.ExactArgs(2)),
		RunE: func(cmd *cobra.Command, args []string) error {
			owner, err := user.Lookup(args[1])
			if err != nil {
				return command.Usagef("%w", err)
			}
			var h handover
			if _, err := fmt.Sscan(owner.Uid+" "+owner.Gid, &h.uid, &h.gid); err != nil {
				return command.Usagef("user %s has no numeric id", args[1])
			}

			file := config.FindFile(args[0])
			c, err := config.Load(config.Source{File: file, Env: env.Environ, AnyNode: true})
			if err != nil {
				return err
			}

			err = h.giveFiles(file, &c.Config)
			if data {
				err = errors.Join(err, h.giveDataDir(c.DataDir, file))
			}
			if err != nil {
				return err
			}
			return command.PrintJSON(cmd, h)
		},
	}

	cmd.Flags().BoolVar(&data, "with-data", false, "also create data_dir")
	return command.WithJSON(cmd)
}

// giveFiles hands over a cluster file and what it names in its directory. No link leads out of that.
func (h *handover) giveFiles(file string, c *config.Config) error {
	dir, err := os.OpenRoot(filepath.Dir(file))
	if err != nil {
		return err
	}
	defer dir.Close()

	paths := []string{file}
	for _, node := range append(c.Nodes(), c.Node, config.NameServerNode) {
		paths = append(paths, namedFiles(c, node)...)
	}
	names := map[string]bool{".": true}
	for _, path := range paths {
		for name, _ := filepath.Rel(dir.Name(), path); filepath.IsLocal(name) && !names[name]; name = filepath.Dir(name) {
			names[name] = true
		}
	}

	for _, name := range slices.Sorted(maps.Keys(names)) {
		info, missing := dir.Stat(name)
		if missing != nil || !isPrivate(info) || command.IsOwnedBy(info, h.uid) {
			continue
		}
		h.Paths = append(h.Paths, filepath.Join(dir.Name(), name))
		if name == "." || name == filepath.Base(file) { // root acts on the settings, so the user may only read them
			mode := info.Mode()&^0o070 | (info.Mode()&0o500)>>3
			err = errors.Join(err, dir.Chmod(name, mode), dir.Chown(name, -1, h.gid))
		} else {
			err = errors.Join(err, dir.Chown(name, h.uid, -1))
		}
	}
	return err
}

// isPrivate is false for a file that all may read, or that another program shares through its group.
func isPrivate(info fs.FileInfo) bool {
	isShared := info.Mode()&0o040 != 0 && !command.BelongsToRoot(info)
	return info.Mode()&0o004 == 0 && !isShared
}

// giveDataDir leaves a directory alone that has any content, which may be another program's. It does the same below a
// directory of the user, who needs no help there and could have put a link into the path.
func (h *handover) giveDataDir(dir, clusterFile string) error {
	dir = filepath.Clean(dir)
	entries, _ := os.ReadDir(dir) // MkdirAll says what is wrong with it
	if slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() != "lost+found" }) {
		return nil
	}
	for part := dir; part != filepath.Dir(part); part = filepath.Dir(part) {
		if info, err := os.Stat(part); err == nil && command.IsOwnedBy(info, h.uid) {
			return nil
		}
	}
	if name := changeableSettings(clusterFile); name != "" {
		return fmt.Errorf("data_dir %s was not created, because others than root can change %s", dir, name)
	}
	wanted, _ := os.ReadFile("/etc/fstab") // without it, no volume is expected
	mounted, _ := os.ReadFile("/proc/self/mounts")
	if volume := volumeOf(dir, string(wanted)); len(volume) > len(volumeOf(dir, string(mounted))) {
		return fmt.Errorf("data_dir %s was not created, because %s is not mounted", dir, volume)
	}
	if err := cmp.Or(os.MkdirAll(filepath.Dir(dir), 0o755), os.MkdirAll(dir, 0o750)); err != nil {
		return err
	}
	h.Paths = append(h.Paths, dir)
	return os.Lchown(dir, h.uid, h.gid)
}

// changeableSettings returns a path through which someone other than root could choose data_dir, and so obtain any new
// directory of the system, or "".
func changeableSettings(clusterFile string) string {
	dir := filepath.Dir(clusterFile)
	for _, name := range []string{dir, clusterFile, filepath.Join(dir, "node.env"), filepath.Join(dir, "variables.env")} {
		info, err := os.Stat(name)
		if err != nil {
			continue
		}
		groupMayWrite := info.Mode()&0o020 != 0 && !command.BelongsToRoot(info)
		if !command.IsOwnedBy(info, 0) || groupMayWrite || info.Mode()&0o002 != 0 {
			return name
		}
	}
	return ""
}

// volumeOf returns the innermost mount point around dir in a table like fstab(5), or "" for the root.
func volumeOf(dir, table string) (volume string) {
	for line := range strings.Lines(table) {
		if fields := strings.Fields(line); len(fields) > 1 && !strings.HasPrefix(fields[0], "#") {
			point := strings.TrimSuffix(strings.ReplaceAll(fields[1], `\040`, " "), "/")
			if strings.HasPrefix(dir+"/", point+"/") && len(point) > len(volume) {
				volume = point
			}
		}
	}
	return volume
}
