package remedy

// Initialize ends the reason that a member gives while it waits for the cluster's first start. The health check knows
// that state by these words, also in the answers of earlier releases.
const Initialize = "run raftmq cluster init"

// Lossy is a remedy that loses messages.
type Lossy struct{ Step, Loss string }

// The remedies that lose messages.
var (
	TakeOverArchive  = Lossy{"raftmq tier take-over", "all that the other copy has accepted is lost"}
	SkipObject       = Lossy{"raftmq tier skip", "the object's messages are lost"}
	DiscardArchive   = Lossy{"raftmq tier off --discard", "messages that only the archive has are lost"}
	Recover          = Lossy{"raftmq raft recover", "messages that only the other members have stored are lost"}
	ForceRetirement  = Lossy{"raftmq cluster retire-group --force", "all messages of the broker group are lost"}
	DiscardHistory   = Lossy{"--discard-history", "the consumed messages are lost"}
	ReplaceOriginal  = Lossy{"--take-over", "what the original has accepted since the backup is lost"}
	Trim             = Lossy{"raftmq topic trim", "the trimmed messages are lost"}
	ShortenRetention = Lossy{"a shorter retention", "older messages are lost, even unread ones"}
	DeleteTopic      = Lossy{"raftmq topic delete", "the topic's messages are lost"}
	IgnoreSpace      = Lossy{"--ignore-space", "full disks delete messages or refuse sends"}
)

// For returns the remedy with arguments for its command.
func (l Lossy) For(arguments string) Lossy { return Lossy{l.Step + " " + arguments, l.Loss} }

// Sentence returns the remedy as a sentence of a finding.
func (l Lossy) Sentence() string { return "With " + l.Step + ", " + l.Loss + "." }

// Advise returns the advice of an error or a log line: the safe step, and then the others with their losses.
func Advise(safe string, others ...Lossy) string {
	for _, l := range others {
		safe += "; with " + l.Step + ", " + l.Loss
	}
	return safe
}
