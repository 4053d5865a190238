package convert

import (
	"crypto/md5"
	"crypto/sha1"
	"fmt"
	"hash/crc32"
	"strings"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
)

// checkInstructions refuses a message whose system properties ask for something that would not happen.
func checkInstructions(m *pb.Message) error {
	system := m.GetSystemProperties()
	if err := checkDeclaredType(system); err != nil {
		return err
	}
	if _, known := pb.Encoding_name[int32(system.GetBodyEncoding())]; !known {
		return Refuse(pb.Code_BAD_REQUEST, "body_encoding %d is unknown; IDENTITY and GZIP are possible", system.GetBodyEncoding())
	}
	return checkDigest(system.GetBodyDigest(), m.GetBody())
}

// checkDeclaredType refuses a message that lacks the field which its type needs. It would be stored as a normal
// message.
func checkDeclaredType(system *pb.SystemProperties) error {
	declared, missing := system.GetMessageType(), ""
	switch _, known := pb.MessageType_name[int32(declared)]; {
	case !known:
		return Refuse(pb.Code_BAD_REQUEST, "message_type %d is unknown", declared)
	case declared == pb.MessageType_FIFO && system.MessageGroup == nil: // an empty one, as from Go's SetMessageGroup(""), asks for no order
		missing = "message_group"
	case declared == pb.MessageType_DELAY && system.DeliveryTimestamp == nil:
		missing = "delivery_timestamp"
	case declared == pb.MessageType_PRIORITY && system.Priority == nil:
		missing = "priority"
	default:
		return nil
	}
	return Refuse(pb.Code_MESSAGE_PROPERTY_CONFLICT_WITH_TYPE, "a message of type %v needs a %s", declared, missing)
}

// checkDigest verifies the checksum of a body, if the producer sent one. Clients write it in hexadecimal, in either
// case, some without leading zeros.
func checkDigest(digest *pb.Digest, body []byte) error {
	if digest.GetChecksum() == "" {
		return nil
	}
	var sum string
	switch digest.Type {
	case pb.DigestType_CRC32:
		sum = fmt.Sprintf("%X", crc32.ChecksumIEEE(body))
	case pb.DigestType_MD5:
		sum = fmt.Sprintf("%X", md5.Sum(body))
	case pb.DigestType_SHA1:
		sum = fmt.Sprintf("%X", sha1.Sum(body))
	default:
		return Refuse(pb.Code_BAD_REQUEST, "the type %v of body_digest is unknown; CRC32, MD5 and SHA1 are possible", digest.Type)
	}
	if !strings.EqualFold(strings.TrimLeft(sum, "0"), strings.TrimLeft(digest.Checksum, "0")) {
		return Refuse(pb.Code_MESSAGE_CORRUPTED, "the %v of the body is %s, but body_digest says %q", digest.Type, sum, Clip(digest.Checksum))
	}
	return nil
}
