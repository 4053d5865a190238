package migrate

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
)

// patience is the timeout of a request to either cluster. RocketMQ looks at held pulls every five seconds only.
const patience = 10 * time.Second

type options struct {
	Options
	from    string
	dryRun  bool
	check   bool
	finish  bool
	canStop string // sideOld, sideNew or ""
	output  command.Output

	env command.Environment
	to  command.Client // the new cluster

	old       command.Credentials
	oldSigner string // who signs the certificates of the old cluster; "": it is reached in plain text
}

// New makes raftmq migrate.
func New(env command.Environment) *cobra.Command {
	o := &options{env: env}
	cmd := &cobra.Command{
		Use:   "migrate --from NAMESERVERS --to NAMESERVERS",
		Short: "Copy topics, consumer groups, messages and offsets from a running RocketMQ cluster",
		Long: `Create the topics and consumer groups of a running RocketMQ cluster in this cluster, copy the unread messages,
and keep copying new ones until interrupted. Consumer offsets are copied too, so consumers and producers can be
restarted with the new cluster's address one at a time. If you run the command again, it resumes.

Stop the old cluster only when its clients have moved and the command prints "left 0" and "delayed there 0".
The second number counts everything that can still become a message there: scheduled messages, retries, pop
leases and transactions. A count that cannot be determined is reported as unknown and counts as 1.

--dry-run also says what would differ: clients that are untested, cannot log in or pause long in a fail-over,
settings that would be refused, message sizes and the disk space needed. --finish is the last step. It fails while
the old cluster has clients or anything left to copy. Otherwise it ends the copy and deletes its progress.

--can-stop old makes the check of --finish and changes nothing. --can-stop new is the check for going back: it
looks for clients of the new cluster, and for messages that only the new cluster has and that are unread, pending
or dead letters. Both say what they cannot see, and exit with 3 while the cluster is needed.

-c, --dir or --context can replace --to, and then supply TLS and the user for the new cluster only. Otherwise,
set RAFTMQ_TLS_CA for TLS to the new cluster. For the old one, use --from-tls-ca.

Before --finish, the only change to the old cluster is the offsets of the consumer group ` + Group + `,
which record the progress of the copy. docs/migration.md describes a complete migration.`,
		Example: `  raftmq migrate --from 10.0.0.1:9876 --to 10.0.0.10:9876 --dry-run   # what would be copied, or how much is left
  raftmq migrate --from 10.0.0.1:9876 --to 10.0.0.10:9876             # until Ctrl-C
  raftmq migrate --from 10.0.0.1:9876 --to 10.0.0.10:9876 --topic orders --once
  raftmq migrate --from 10.0.0.1:9876 --to 10.0.0.10:9876 --can-stop old
  raftmq migrate --from 10.0.0.1:9876 --to 10.0.0.10:9876 --finish`,
		Args: command.Usage(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error { return o.run(cmd) },
	}

	cmd.Flags().StringVar(&o.from, "from", "", "`ADDRESSES` of the old cluster's NameServers, separated by ;")
	cmd.Flags().StringVar(&o.to.Namesrv, "to", "", "`ADDRESSES` of the new cluster's NameServers; the same as -n")
	cmd.Flags().StringSliceVar(&o.Topics, "topic", nil, "only this `TOPIC`, with the retries and dead letters of its consumer groups; may be repeated")
	cmd.Flags().BoolVar(&o.All, "all", false, "also copy messages that all consumer groups have read, if the old cluster still has them")
	cmd.Flags().BoolVar(&o.Once, "once", false, "exit when every queue has been copied to its end")
	cmd.Flags().BoolVar(&o.dryRun, "dry-run", false, "show what is left to copy and what would differ, without copying")
	cmd.Flags().BoolVar(&o.finish, "finish", false, "check that the old cluster is no longer needed, end the copy, and delete its progress")
	cmd.Flags().BoolVar(&o.check, "check", false, "fail unless nothing is left to copy and nothing waits in the old cluster")
	cmd.Flags().StringVar(&o.canStop, "can-stop", "", "check whether a `CLUSTER`, old or new, can be stopped without losing a message or a client")
	cmd.Flags().BoolVar(&o.IgnoreDeadLetters, "ignore-dead-letters", false, "let --can-stop new pass despite dead letters; they are still reported")
	cmd.Flags().BoolVar(&o.IgnoreGivenUp, "ignore-given-up", false, "do not wait for transactions that the old cluster has given up; they are still reported")
	cmd.Flags().StringSliceVar(&o.IgnoreBrokers, "ignore-broker", nil, "do not report the broker `NAME` as missing: it has left the old cluster permanently; may be repeated")
	o.to.AddCluster(cmd, env)
	cmd.Flag("namesrv").Usage = "`ADDRESSES` of the new cluster's NameServers, separated by ;"
	cmd.Flag("context").Usage = "`NAME` of the new cluster's context"
	o.old.AddFrom(cmd)
	cmd.Flags().StringVar(&o.oldSigner, "from-tls-ca", "", "connect to the old cluster with TLS, trusting the CA bundle in `FILE`")
	o.output.Add(cmd)
	return cmd
}

func (o *options) checkFlags() error {
	isPartial := o.dryRun || o.Once || len(o.Topics) > 0
	switch {
	case o.finish && isPartial:
		return command.Usagef("--finish ends the migration of the whole cluster, and cannot be combined with --dry-run, --once or --topic")
	case o.IgnoreDeadLetters && o.canStop != sideNew:
		return command.Usagef("--ignore-dead-letters needs --can-stop new; the dead letters of the old cluster are copied")
	case o.canStop != "" && (isPartial || o.finish):
		return command.Usagef("--can-stop checks a whole cluster, and cannot be combined with --dry-run, --once, --topic or --finish")
	}
	return o.output.Check()
}

func (o *options) run(cmd *cobra.Command) error {
	if cmd.Flags().Changed("can-stop") && o.canStop != sideOld && o.canStop != sideNew {
		return command.Usagef("--can-stop takes old or new, not %q", o.canStop)
	}
	if err := o.checkFlags(); err != nil {
		return err
	}
	login, oldLogin, err := o.logins()
	if err != nil {
		return err
	}

	dial, err := command.DialerWith("--from-tls-ca", o.oldSigner)
	if err != nil {
		return err
	}
	from, err := o.connect("--from", o.from, &oldLogin, dial)
	if err != nil {
		return err
	}
	defer from.Close()

	if dial, err = o.to.Dialer(); err != nil {
		return err
	}
	var addresses string
	if o.to.IsNamed() { // NAMESRV_ADDR and the current context may well be the old cluster
		addresses, _ = o.to.NameServers()
	}
	to, err := o.connect("--to", addresses, &login, dial)
	if err != nil {
		return err
	}
	defer to.Close()

	o.Report = func(r *Report) {
		now := time.Now().Format(time.TimeOnly)
		if len(r.Waiting) > 0 { // on a line of its own, and first: scripts read the last field of the last line
			fmt.Fprintln(cmd.ErrOrStderr(), now, r.waitingLine())
		}
		fmt.Fprintln(cmd.ErrOrStderr(), now, r.line())
	}
	o.Warn = func(text string) { fmt.Fprintln(cmd.ErrOrStderr(), "warning:", text) }
	m := NewMirror(from, to, o.Options)
	ctx, stop := command.WhileWritable(cmd.Context())
	defer stop()

	if o.canStop != "" {
		return o.runCheck(ctx, cmd, m, &login)
	}
	work := m.Run
	switch {
	case o.finish:
		work = m.Finish
	case o.dryRun:
		work = m.Compare
	}
	r, err := work(ctx)
	if err != nil {
		return explain(err, &login)
	}

	if err := o.output.Print(cmd, r, func() { r.print(cmd.OutOrStdout()); r.printDifferences(cmd.ErrOrStderr()) }); err != nil {
		return err
	}
	return o.outcome(r)
}

func (o *options) runCheck(ctx context.Context, cmd *cobra.Command, m *Mirror, login *command.Login) error {
	check := m.CheckOld
	if o.canStop == sideNew {
		check = m.CheckNew
	}
	c, err := check(ctx)
	if errors.Is(err, ErrFinished) {
		c, err = m.checkFinished(ctx)
	}
	if err != nil {
		return explain(err, login)
	}

	if err := o.output.Print(cmd, c, func() { c.print(cmd.OutOrStdout()) }); err != nil {
		return err
	}
	return c.outcome()
}

func explain(err error, login *command.Login) error {
	if errors.Is(err, ErrSame) || errors.Is(err, ErrNoTopic) || errors.Is(err, ErrFinished) {
		return command.Usagef("%w", err)
	}
	return login.Explain(err)
}

// outcome decides the exit code.
func (o *options) outcome(r *Report) error {
	switch {
	case o.check && r.Left+r.Delayed > 0:
		return command.Unhealthyf("the old cluster is still needed: %s", r.line())
	case o.dryRun && !o.check:
		return nil
	}
	return r.verdict()
}

// logins are the users in the new and in the old cluster.
func (o *options) logins() (login, old command.Login, err error) {
	if login, err = o.to.Login(); err != nil {
		return login, old, err
	}
	user := &o.old
	if !user.Given() {
		user = o.to.UserFlags()
	}
	old, err = user.Load(o.env.Environ)
	return login, old, err
}

func (o *options) connect(flag, addresses string, l *command.Login, dial func(context.Context, string) (net.Conn, error)) (*client.Client, error) {
	if addresses == "" {
		return nil, command.Usagef("missing flag %s with the cluster's NameServer addresses, e.g. %s 10.0.0.1:9876", flag, flag)
	}
	dial = o.env.Bind(dial)
	c, err := client.New(client.Options{
		NameServers: []string{addresses},
		Dial:        dial,
		Timeout:     patience,
		AccessKey:   l.AccessKey,
		SecretKey:   l.SecretKey,
	})
	if err != nil {
		return nil, command.Usagef("%s: %w", flag, err)
	}
	return c, nil
}

// reason prepares an error text of the report for a terminal.
func reason(text string) string { return command.Plain(command.Readable(text)) }

// line is the report in one line.
func (r *Report) line() string {
	text := fmt.Sprintf("copied %d, left %d, came to the old cluster %d, delayed there %d", r.Copied, r.Left, r.Arrived, r.Delayed)
	if wrong := r.wrong(); len(wrong) > 0 {
		text += "; " + wrong[0]
	}
	if len(r.Unknown) > 0 {
		text += "; unknown: " + reason(r.Unknown[0])
	}
	if more := len(r.Unknown) - 1; more > 0 {
		text += fmt.Sprintf(" (and %d more)", more)
	}
	return text
}

// waitingLine says what the messages in the old cluster wait for.
func (r *Report) waitingLine() string {
	var parts []string
	for _, w := range r.Waiting {
		parts = append(parts, fmt.Sprintf("%s %d", kindNames[w.Kind], w.Count))
	}
	return "waiting in the old cluster: " + strings.Join(parts, ", ")
}

// wrong lists what does not go on, and why.
func (r *Report) wrong() (all []string) {
	for _, t := range r.Topics {
		if t.Error != "" {
			all = append(all, reason("topic "+t.Topic+": "+t.Error))
		}
	}
	if r.Error != "" {
		all = append(all, reason(r.Error))
	}
	if r.Removed > 0 {
		all = append(all, fmt.Sprintf("%d messages were removed by the old cluster's retention before they were copied", r.Removed))
	}
	return all
}

func (r *Report) printDifferences(out io.Writer) {
	for _, d := range r.Differences {
		fmt.Fprintln(out, "note:", d)
	}
}

func (r *Report) print(out io.Writer) {
	if r.Finished {
		fmt.Fprintln(out, "the migration is finished, and the old cluster can be stopped")
		return
	}

	number := func(n int64) string { return strconv.FormatInt(n, 10) }
	rows := [][]string{{"TOPIC", "QUEUES", "COPIED", "LEFT"}}
	for _, t := range r.Topics {
		rows = append(rows, []string{t.Topic, strconv.Itoa(t.Queues), number(t.Copied), number(t.Left)})
	}
	command.Table(out, rows)

	rows = [][]string{{"GROUP", "UNREAD IN OLD", "CONSUMERS OF OLD", "OF NEW"}}
	for _, g := range r.Groups {
		unread := number(g.Unread)
		if g.New > 0 && g.Old == 0 { // it reads the copies
			unread = "-"
		}
		rows = append(rows, []string{g.Group, unread, strconv.Itoa(g.Old), strconv.Itoa(g.New)})
	}
	if len(r.Groups) > 0 {
		fmt.Fprintln(out)
		command.Table(out, rows)
	}

	if r.Delayed > 0 {
		fmt.Fprintf(out, "\n%d messages are pending in the old cluster; they are copied when they are due\n", r.Delayed)
	}
	if len(r.Waiting) > 0 {
		fmt.Fprintln(out, r.waitingLine())
	}
	for _, unknown := range r.Unknown {
		fmt.Fprintln(out, "unknown:", reason(unknown))
	}
	for _, wrong := range r.wrong() {
		fmt.Fprintln(out, wrong)
	}
}

// verdict is an error if the mirror ended before its time.
func (r *Report) verdict() error {
	wrong := r.wrong()
	switch {
	case r.leftUnknown != "":
		return command.Unhealthyf("it is unknown whether everything was migrated: %s", reason(r.leftUnknown))
	case r.Left > 0 && !r.complete:
		return command.Unhealthyf("%d messages are not copied yet: run the same command again", r.Left)
	case len(wrong) > 0:
		return command.Unhealthyf("not everything was migrated: %s", wrong[0])
	}
	return nil
}
