package progress

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/vfs"
)

const (
	// interval is the time between two lines of progress.
	interval = 10 * time.Second
	// fileBytesMax bounds what is read of the file, which may hold a snapshot.
	fileBytesMax = 4 << 30
)

// Tracker shows and saves the progress of one run of a command. The zero value is ready for AddFlag.
type Tracker struct {
	file   string
	saved  content
	stderr io.Writer
	shown  time.Time // when the last line was printed
	hinted bool
}

// content is the JSON in the file.
type content struct {
	Command string                     `json:"progress_of"`
	Parts   map[string]json.RawMessage `json:"parts"`
}

// AddFlag gives cmd the flag --resume.
func (t *Tracker) AddFlag(cmd *cobra.Command) {
	cmd.Flags().StringVar(&t.file, "resume", "", "save the progress in `FILE`, and continue from it after an interruption; it is removed at the end")
}

// Begin reads the file, or creates it.
func (t *Tracker) Begin(cmd *cobra.Command) error {
	t.stderr, t.shown = cmd.ErrOrStderr(), time.Now()
	t.saved = content{Command: cmd.CommandPath(), Parts: map[string]json.RawMessage{}}
	if t.file == "" {
		return nil
	}
	switch info, err := os.Lstat(t.file); {
	case errors.Is(err, fs.ErrNotExist):
		return t.write()
	case err == nil && !info.Mode().IsRegular(): // such as /dev/null, which looks empty and would be replaced
		return command.Usagef("--resume: %s is not a regular file; name a new file", t.file)
	}
	f, err := os.Open(t.file)
	if err != nil {
		return err
	}
	defer f.Close()
	var found content
	err = json.NewDecoder(io.LimitReader(f, fileBytesMax)).Decode(&found)
	if err == io.EOF { // empty, as mktemp leaves it
		return nil
	}
	if err != nil || found.Command != t.saved.Command || found.Parts == nil {
		return command.Usagef("--resume: %s does not hold the progress of %s; name a new file", t.file, t.saved.Command)
	}
	t.saved = found
	return nil
}

// Load decodes into state what an earlier run has saved for a part, and reports whether there is any.
func (t *Tracker) Load(part string, state any) bool {
	return part != "" && json.Unmarshal(t.saved.Parts[part], state) == nil
}

// Save stores the state from which a later run continues a part. The part "" cannot be continued.
func (t *Tracker) Save(part string, state any) (err error) {
	if t.file == "" || part == "" {
		return nil
	}
	if t.saved.Parts[part], err = json.Marshal(state); err != nil {
		return err
	}
	return t.write()
}

func (t *Tracker) write() error {
	text, err := json.Marshal(t.saved)
	if err == nil {
		err = vfs.Replace(vfs.OS(), t.file, func(f vfs.File) error {
			_, err := f.WriteAt(text, 0)
			return errors.Join(err, f.Sync())
		})
	}
	if err != nil {
		return fmt.Errorf("the progress cannot be saved in %s: %w", t.file, err)
	}
	return nil
}

// Continues says that the work on name continues where an earlier run has stopped.
func (t *Tracker) Continues(name string) {
	fmt.Fprintf(t.stderr, "%s: continuing from the progress in %s\n", name, t.file)
}

// Show prints how many bytes of name are checked if a line is due, and reports whether it was.
func (t *Tracker) Show(name string, done, total int64) bool {
	if time.Since(t.shown) < interval {
		return false
	}
	t.shown = time.Now()
	fmt.Fprintf(t.stderr, "%s: checked %s of %s\n", name, command.RoundSize(done), command.RoundSize(total))
	if t.file == "" && !t.hinted {
		t.hinted = true
		fmt.Fprintln(t.stderr, "with --resume FILE, this command can continue after an interruption")
	}
	return true
}

// Advance is Show for work that can continue anywhere. With each line, and when ctx has ended, it saves what state
// returns. The error is that of saving, or the cause of ctx.
func (t *Tracker) Advance(ctx context.Context, name, part string, done, total int64, state func() (any, error)) error {
	ended := context.Cause(ctx)
	if isDue := t.Show(name, done, total) || ended != nil; !isDue || t.file == "" || part == "" {
		return ended
	}
	s, err := state()
	if err == nil {
		err = t.Save(part, s)
	}
	return errors.Join(err, ended)
}

// End removes the file. It is called once all parts have a result.
func (t *Tracker) End() error {
	if t.file == "" {
		return nil
	}
	return os.Remove(t.file)
}
