package wire

import (
	"strconv"
	"testing"

	"github.com/raftmq/raftmq/test/formatpage"
)

const page = "../../../docs/format/member.md"

func TestTheCodesOfThePageAreThoseOfTheCode(t *testing.T) {
	kinds := map[string]frameKind{
		"append": frameAppend, "append answer": frameAppendAnswer, "heartbeat": frameHeartbeat, "vote": frameVote, "pre-vote": framePreVote,
		"vote answer": frameVoteAnswer, "TimeoutNow": frameTimeoutNow, "TimeoutNow answer": frameTimeoutNowAnswer, "install": frameInstall,
		"install answer": frameInstallAnswer, "chunk": frameChunk, "probe": frameProbe, "probe answer": frameProbeAnswer,
		"assign": frameAssign, "assign answer": frameAssignAnswer,
		"want": frameWant, "room": frameRoom, "room answer": frameRoomAnswer, "call back": frameCallBack,
		"want record": frameWantRecord, "record": frameRecord,
	}
	rows := formatpage.Rows(t, page, "Frames")[1:]
	if len(rows) != len(kinds) {
		t.Errorf("%d kinds of frames on the page, %d in the code", len(rows), len(kinds))
	}
	for _, row := range rows {
		if code, err := strconv.Atoi(row[1]); err != nil || kinds[row[0]] != frameKind(code) {
			t.Errorf("frame %s has code %s on the page and %d in the code", row[0], row[1], kinds[row[0]])
		}
	}
	found := 0
	for _, row := range formatpage.Rows(t, page, "Handshake") {
		for p := purposeHeartbeat; p < purposes; p++ {
			if row[0] != p.String() {
				continue
			}
			found++
			if row[1] != strconv.Itoa(int(p)) {
				t.Errorf("purpose %s has code %s on the page and %d in the code", p, row[1], p)
			}
		}
	}
	if found != int(purposes)-1 {
		t.Errorf("%d purposes on the page", found)
	}
}
