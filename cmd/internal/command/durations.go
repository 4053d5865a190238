package command

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/raftmq/raftmq/internal/units"
)

// durationFlag makes a duration flag of pflag read what files and the HTTP API read, such as 1d.
type durationFlag struct{ pflag.Value }

func (f durationFlag) Set(text string) error {
	d, err := units.ParseSignedDuration(text)
	if err != nil {
		return err
	}
	return f.Value.Set(d.String())
}

// adaptDurations turns every duration flag of cmd and its subcommands into a durationFlag.
func adaptDurations(cmd *cobra.Command) {
	adapt := func(f *pflag.Flag) {
		if f.Value.Type() != "duration" {
			return
		}
		f.Value = (durationFlag{f.Value})
		if f.DefValue == "0s" {
			f.DefValue = "0" // the help omits "0s" only for pflag's own type
		}
	}
	cmd.Flags().VisitAll(adapt)
	cmd.PersistentFlags().VisitAll(adapt)
	for _, sub := range cmd.Commands() {
		adaptDurations(sub)
	}
}
