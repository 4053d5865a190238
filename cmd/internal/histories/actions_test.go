package histories

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/vfs"
)

type action struct {
	do       func(*history)
	after    string // a pattern that the plan must have before it
	disaster bool   // it begins on a healthy cluster, and gets no further fault
}

const (
	unorderedTopics = "plain|placed|kept|priority|delayed|scheduled|transactional"
	trimmedTopics   = unorderedTopics + "|ordered|lite|light"
	removals        = "remove-node|replace-machines|machine-dies"
)

var actions = map[string]action{
	"add-node":         {do: func(h *history) { h.addNode(h.complete) }},
	"balance":          {do: (*history).balance},
	"remove-node":      {do: func(h *history) { h.removeNodes(h.anyNode()) }},
	"replace-machines": {do: func(h *history) { h.removeNodes(h.nodes...) }},
	"add-group":        {do: (*history).addGroup},
	"five-members":     {do: (*history).fiveMembers},
	"retire-group":     {do: (*history).retireGroup},
	"expand":           {do: (*history).expand, after: "placed"},
	"resize":           {do: (*history).resize, after: "ordered"},
	"recreate":         {do: (*history).recreate},
	"reset-to-first":   {do: func(h *history) { h.reset("first") }, after: "push|pop|grpc"},
	"reset-to-last":    {do: func(h *history) { h.reset("last") }, after: "push|pop|grpc"},
	"resend":           {do: (*history).resend, after: unorderedTopics},
	"revoke-user":      {do: (*history).revokeUser, after: authentication},
	"short-retention":  {do: (*history).shortRetention, after: "plain|kept|light"},
	"resubscribe":      {do: (*history).changeSubscriptions},
	broadcastJobs:      {do: (*history).broadcastJobs},
	shareWork:          {do: (*history).shareWork},
	shortDisks:         {do: (*history).shortenDisks},
	canary:             {do: (*history).runCanary},
	monitor:            {do: (*history).monitor},
	"pause-consumer":   {do: (*history).pauseConsumer},
	"trim":             {do: (*history).trim, after: trimmedTopics},
	"apply":            {do: (*history).apply},

	"wipe-disk":             {disaster: true, do: (*history).wipeDisk},
	"wipe-and-start":        {disaster: true, do: (*history).wipeAndStart},
	"remove-and-add-peer":   {disaster: true, do: (*history).removeAndAddPeer},
	"lose-group":            {disaster: true, do: func(h *history) { h.loseGroup(h.otherGroup()) }},
	"lose-catalog":          {disaster: true, do: func(h *history) { h.loseGroup(h.groups[0]) }},
	"recover":               {disaster: true, do: func(h *history) { h.rejoin(h.recover()...) }},
	"recover-and-replace":   {disaster: true, do: func(h *history) { h.die(h.recover()...) }},
	"old-majority-returns":  {disaster: true, do: (*history).oldMajorityReturns},
	"old-machines-return":   {disaster: true, do: func(h *history) { h.formerMachinesReturn(false) }, after: removals},
	"wiped-machines-return": {disaster: true, do: func(h *history) { h.formerMachinesReturn(true) }, after: removals},
	"restore-files":         {disaster: true, do: (*history).restoreFiles},
	"restore-bucket":        {disaster: true, do: func(h *history) { h.restoreBucket(false) }, after: tier},
	"start-before-restore":  {disaster: true, do: func(h *history) { h.restoreBucket(true) }, after: tier},
	"promote":               {disaster: true, do: (*history).promote, after: tier},
	"copy-from-files":       {disaster: true, do: (*history).copyFromFiles},
	"copy-of-one-group":     {disaster: true, do: (*history).copyOfOneGroup},
	"rehearse":              {disaster: true, do: func(h *history) { h.copyFromBucket(true) }, after: tier},
	"copy-from-bucket":      {disaster: true, do: func(h *history) { h.copyFromBucket(false) }, after: tier},
}

// later leaves the rest of an operation to the next repair.
func (h *history) later(finish func() error) { h.unfinished = append(h.unfinished, finish) }

func (h *history) topicsOf(kinds string) []*topic {
	return slices.DeleteFunc(slices.Clone(h.topics), func(t *topic) bool { return !(plan{t.kind}).has(kinds) })
}

func (h *history) readers() (all []*reader) {
	for _, t := range h.topics {
		all = append(all, t.readers...)
	}
	return all
}

func (h *history) allow(e excuse) {
	for _, t := range h.topics {
		t.allow(e)
	}
}

func (h *history) addNode(run func(format string, args ...any)) {
	n := h.newNode()
	run("node add %s --host %s", n.Name, n.Host)
	h.setJoin(n)
	h.nodes = append(h.nodes, n)
	n.Boot()
	h.Pass(3 * time.Second)
}

// growTo adds nodes, without a fault, until there are so many.
func (h *history) growTo(nodes int) {
	for len(h.nodes) < nodes {
		h.addNode(func(format string, args ...any) { h.must(format, args...) })
	}
}

func (h *history) balance() {
	h.growTo(4 + h.Rand.IntN(2))
	if h.operate("cluster balance") != nil {
		next := oneOf(h.Rand, []string{"cluster balance", "cluster moves --cancel"})
		h.later(func() error { return h.try("%s", next) })
	}
}

// fiveMembers raises the number of members, and lowers it again. The fault strikes during one of the two.
func (h *history) fiveMembers() {
	h.growTo(6) // one may die
	if h.Rand.IntN(2) == 0 {
		h.must("cluster members 5")
		_ = h.operate("cluster members 3")
	} else if h.operate("cluster members 5") != nil {
		h.must("cluster moves --cancel")
	}
	h.replaceDeadNodes()
	h.must("cluster members 3")
}

func namesOf(nodes []*node) (list string) {
	for _, n := range nodes {
		list += " " + n.Name
	}
	return list[1:]
}

func (h *history) removeNodes(leaving ...*node) {
	h.growTo(3 + len(leaving))
	if h.operate("node remove %s", namesOf(leaving)) != nil {
		h.evacuate(slices.Concat(without(leaving, h.dead...), h.dead))
		return
	}
	h.switchOff(leaving)
}

// evacuate removes running or dead nodes, after adding as many as that takes.
func (h *history) evacuate(leaving []*node) {
	h.growTo(3 + len(without(leaving, h.dead...)))
	h.must("node remove %s", namesOf(leaving))
	h.switchOff(leaving)
}

func (h *history) switchOff(removed []*node) {
	h.crash(removed...)
	h.nodes, h.dead, h.former = without(h.nodes, removed...), without(h.dead, removed...), append(h.former, removed...)
}

func (h *history) addGroup() {
	name := h.newName("added")
	if h.operate("cluster add-group %s", name) != nil && h.placement()[name] == nil {
		h.repair()
		h.must("cluster add-group %s", name)
	}
	h.groups = append(h.groups, name)
	h.repair()
	for _, t := range h.topicsOf(unorderedTopics + "|light") {
		if t.kind != "placed" {
			h.must("topic expand %s", t.name)
		}
	}
}

// otherGroup returns a broker group that does not hold the catalog. If there is none, it adds one.
func (h *history) otherGroup() string {
	if len(h.groups) == 1 {
		fault := h.fault
		h.fault = nil
		h.addGroup()
		h.fault = fault
	}
	return oneOf(h.Rand, h.groups[1:])
}

// retireGroup follows docs/scaling.md. If the command refuses or gives up, the operator cancels the retirement.
func (h *history) retireGroup() {
	group := h.otherGroup()
	h.repair()
	h.resumeConsumers()
	for _, t := range h.topicsOf("ordered") {
		h.must("topic resize %s --yes --groups %s", t.name, strings.Join(without(h.groups, group), ","))
	}
	retire := "cluster retire-group " + group + " --yes --wait 80s"
	err, discards := h.operate("%s", retire), false
	if err != nil {
		h.replaceDeadNodes()
		h.Pass(10 * time.Second) // for elections
		h.resend()
		for _, r := range h.readers() {
			if purged := h.deadLetters(r); len(purged) > 0 {
				h.must("dlq purge %s --yes", r.name)
				r.topic.allow(func(reader string, m sent) bool {
					return reader == r.name && isPoison(m.number) && !r.isRepaired(m.number)
				})
			}
		}
		discards = h.Rand.IntN(3) > 0
		err = h.try("%s --discard-history=%t", retire, discards)
	}
	if err != nil {
		h.insist(func() error {
			if err = h.try("cluster retire-group %s --cancel", group); err != nil && !strings.Contains(err.Error(), "which is final") {
				return err
			}
			return nil
		})
		if err == nil { // otherwise the brokers have completed it meanwhile
			return
		}
	}
	h.groups = without(h.groups, group)
	h.config.Brokers = slices.DeleteFunc(slices.Clone(h.config.Brokers), func(g config.Broker) bool { return g.Name == group })
	h.replaceDeadNodes()
	for _, n := range h.nodes {
		n.Restart()
		h.Pass(5 * time.Second)
	}
	for _, t := range h.topics {
		kept := !discards && (t.kind == "kept" || h.plan.has(tier)) // what a retirement does not give up unasked
		t.allow(func(reader string, m sent) bool {
			return reader == replay && m.brokerGroup == group && !kept
		})
	}
}

func (h *history) expand() { h.complete("topic expand %s", h.topicsOf("placed")[0].name) }

func (h *history) resize() {
	h.repair() // a topic has one resize at a time
	name := h.topicsOf("ordered")[0].name
	resize := fmt.Sprintf("topic resize %s --yes --wait 40s --queues %d --groups %d", name, 1+h.Rand.IntN(3), 1+h.Rand.IntN(len(h.groups)))
	if h.operate("%s", resize) != nil {
		h.later(func() error {
			if h.Rand.IntN(2) == 0 && h.try("%s", resize) == nil {
				return nil
			}
			return h.try("topic resize %s --cancel", name)
		})
	}
}

func (h *history) recreate() {
	t := oneOf(h.Rand, h.topics)
	if h.operate("topic delete %s --yes", t.name) != nil {
		h.replaceDeadNodes()
		h.insist(func() error { return unlessGone(h.try("topic delete %s --yes", t.name)) })
	}
	t.allow(everything)
	h.must("%s", t.createCommand())
}

// unlessGone returns nil for the error of a deletion that an earlier attempt has carried out.
func unlessGone(err error) error {
	if err != nil && strings.Contains(err.Error(), "there is no topic") {
		return nil
	}
	return err
}

func (h *history) reset(to string) {
	r := oneOf(h.Rand, slices.DeleteFunc(h.readers(), func(r *reader) bool { return !(plan{r.kind}).has("push|pop|grpc") }))
	h.complete("group reset %s --topic %s --to %s", r.name, r.topic.name, to)
	if to == "last" {
		r.topic.allow(func(reader string, _ sent) bool { return reader == r.name })
	}
}

// resend repairs the applications for their dead letters, and resends those. The applications are then owed them.
func (h *history) resend() {
	for _, r := range h.readers() {
		numbers := h.deadLetters(r)
		for _, number := range numbers {
			r.repaired.Store(number, true)
		}
		if len(numbers) > 0 && h.operate("dlq resend %s", r.name) != nil {
			h.must("dlq resend %s", r.name)
		}
	}
}

func (h *history) revokeUser() {
	name := h.newName("visitor")
	h.must("user create %s --super --password-file %s", name, h.passwordFile())
	h.complete("user delete %s", name)
	h.repair()
	h.watch.strangers.Store("the deleted user "+name, h.NewClient(name, password))
}

// shortRetention lets a topic's messages expire after a minute, for a while. A consumer group may miss them only if the
// cluster reports a loss.
func (h *history) shortRetention() {
	t, began := oneOf(h.Rand, h.topicsOf("plain|kept|light")), time.Now()
	h.complete("topic create %s --retention 1m", t.name)
	h.Pass(90 * time.Second)
	h.must("topic create %s --retention 2d", t.name)
	expired := time.Now().Add(-time.Minute)
	h.repair()
	reported := strings.Contains(h.must("events --since %v -o json", time.Since(began).Round(time.Second)), `"unread"`)
	t.allow(func(reader string, m sent) bool {
		hasOffsets := reader != replay && !strings.Contains(reader, "broadcast")
		return m.first.Before(expired) && (reported || !hasOffsets)
	})
}

// trim deletes the older messages of a topic. Its readers are still owed all others.
func (h *history) trim() {
	t, cut := oneOf(h.Rand, h.topicsOf(trimmedTopics)), time.Now().Add(-time.Second-h.upTo(15*time.Second)).Truncate(time.Second)
	t.allow(func(_ string, m sent) bool { return m.first.Before(cut) })
	line := fmt.Sprintf("topic trim %s --to %s --yes", t.name, cut.Format(time.RFC3339))
	err := h.operate("%s", line)
	h.repair()
	if err != nil {
		h.insist(func() error {
			if err = h.try("%s", line); err != nil && !strings.Contains(err.Error(), "pop consumers have not acknowledged") {
				return err
			}
			return nil
		})
	}
	if out := h.must("%s --dry-run", line); err == nil && !strings.Contains(out, ": 0 messages") {
		h.T.Errorf("the trim has left older messages:\n%s", out)
	}
}

// apply declares new topics beside the exported ones, and prunes them again. The workload must lose nothing.
func (h *history) apply() {
	h.repair()
	var exported struct{ Topic json.RawMessage }
	h.Must(json.Unmarshal([]byte(h.must("export -o json")), &exported))
	name, dir := h.newName("declared"), vfs.MemDir(h.T)
	present, added := filepath.Join(dir, "present.yaml"), filepath.Join(dir, "added.yaml")
	h.Must(os.WriteFile(present, fmt.Appendf(nil, `{"topic": %s}`, exported.Topic), 0o600))
	h.Must(os.WriteFile(added, fmt.Appendf(nil, `{group: [{name: %s, max_retries: 3}],
  topic: [{name: %[1]s-a}, {name: %[1]s-b, ordered: true}, {name: %[1]s-c, broker_groups: %s}]}`, name, oneOf(h.Rand, h.groups)), 0o600))
	h.complete("apply -f %s -f %s", present, added)
	h.repair()
	if out := h.must("apply -f %s -f %s", present, added); !strings.HasPrefix(out, "0 created, 0 updated, 0 deleted") {
		h.T.Errorf("a second run of apply has made changes:\n%s", out)
	}
	h.must("apply -f %s --prune", present)
	if out := h.must("export"); strings.Contains(out, name+"-") {
		h.T.Errorf("the pruned topics still exist:\n%s", out)
	}
}

// pauseConsumer lets a consumer group fall behind for the rest of the history.
func (h *history) pauseConsumer() {
	r := oneOf(h.Rand, h.readers())
	h.note("%s pauses", r.name)
	r.paused.Store(true)
	_ = h.operate("group lag %s", r.name) // for the fault
}

func (h *history) resumeConsumers() {
	for _, r := range h.readers() {
		r.paused.Store(false)
	}
}
