package gossipwire

import (
	"bytes"
	"compress/lzw"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// The first byte of a message is its kind. These are the memberlist message kinds that ringd uses.
const (
	kindPing         = 0
	kindIndirectPing = 1
	kindAck          = 2
	kindSuspect      = 3
	kindAlive        = 4
	kindDead         = 5
	kindMembers      = 6 // memberlist's "push/pull": all members that the sender knows
	kindCompound     = 7
	kindCompressed   = 9
	kindEncrypted    = 10 // only on streams
	kindNack         = 11
	kindChecksum     = 12
	kindError        = 13
)

const (
	// packetBytesMax bounds a packet after decompression. Members send at most 1400 bytes.
	packetBytesMax = 8 << 10
	// streamBytesMax bounds what is read from one connection, before and after decompression. It is
	// enough for membersMax members of the usual 200 bytes.
	streamBytesMax = 1 << 20
	// membersMax limits the number of members listed in one gossip message.
	membersMax = 4096
	// checksumBytes is the length of a packet's checksum header: the kind byte and a CRC-32, which
	// memberlist verifies.
	checksumBytes = 1 + 4
)

func isKind(message []byte, kind byte) bool { return len(message) > 0 && message[0] == kind }

// checkPacket returns an error unless a decrypted packet is nested the way members send it:
// checksum, compression and compound message, in this order and each at most once.
func checkPacket(packet []byte) (err error) {
	if isKind(packet, kindChecksum) && len(packet) >= checksumBytes {
		packet = packet[checksumBytes:]
	}
	if isKind(packet, kindCompressed) {
		if packet, err = decompress(bytes.NewReader(packet), packetBytesMax); err != nil {
			return err
		}
	}
	if len(packet) > packetBytesMax {
		return fmt.Errorf("gossip packet has %d bytes, and the limit is %d", len(packet), packetBytesMax)
	}
	if isKind(packet, kindCompound) {
		return checkCompound(packet[1:])
	}
	return checkMessage(packet)
}

// checkCompound checks the body of a compound message, which consists of a count, the lengths of
// the inner messages, and those messages.
func checkCompound(body []byte) error {
	r := bytes.NewReader(body)
	count, err := readNumber(r, 1)
	if err != nil {
		return err
	}
	lengths := make([]uint64, count)
	for i := range lengths {
		lengths[i], err = readNumber(r, 2)
		if err != nil {
			return err
		}
	}
	for _, n := range lengths {
		message, err := readBytes(r, n)
		if err == nil {
			err = checkMessage(message)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkMessage returns an error if a message has an unexpected kind, or is shorter than its length
// fields claim.
func checkMessage(message []byte) error {
	if len(message) == 0 {
		return errors.New("gossip message is empty")
	}
	body := bytes.NewReader(message[1:])
	switch message[0] {
	case kindPing, kindIndirectPing, kindAck, kindSuspect, kindAlive, kindDead, kindNack, kindError:
		_, err := readRecord(body)
		return err
	case kindMembers:
		return checkMembers(body)
	}
	return fmt.Errorf("gossip message has the unexpected kind %d", message[0])
}

func checkMembers(body io.Reader) error {
	header, err := readRecord(body)
	if err != nil {
		return err
	}
	members, state := header["Nodes"].number, header["UserStateLen"].number
	if members > membersMax || state > 0 {
		return fmt.Errorf("gossip message announces %d members and %d further bytes of user state, but at most %d members and no user state are allowed",
			members, state, membersMax)
	}
	for range members {
		if _, err := readRecord(body); err != nil {
			return err
		}
	}
	return nil
}

// compress wraps message in memberlist's compressed message format.
func compress(message []byte) []byte {
	var packed bytes.Buffer
	w := lzw.NewWriter(&packed, lzw.LSB, 8)
	_, _ = w.Write(message) // writing to a bytes.Buffer can't fail
	_ = w.Close()
	// Write a MessagePack map with two fields: "Algo" is 0, and "Buf" is a string with a 32-bit length.
	out := append([]byte{kindCompressed}, "\x82\xa4Algo\x00\xa3Buf\xdb"...)
	return append(binary.BigEndian.AppendUint32(out, uint32(packed.Len())), packed.Bytes()...)
}

// decompress reads a message of kindCompressed, and returns the message in it.
func decompress(r io.Reader, bytesMax int) ([]byte, error) {
	kind, err := readNumber(r, 1)
	if err != nil {
		return nil, err
	}
	if kind != kindCompressed {
		return nil, fmt.Errorf("gossip message has the unexpected kind %d", kind)
	}
	compressed, err := readRecord(r)
	if err != nil {
		return nil, err
	}
	inner := lzw.NewReader(bytes.NewReader(compressed["Buf"].bytes), lzw.LSB, 8)
	defer inner.Close()
	message, err := io.ReadAll(io.LimitReader(inner, int64(bytesMax)+1))
	if len(message) > bytesMax {
		return nil, fmt.Errorf("gossip message grows beyond the limit of %d bytes when it is decompressed", bytesMax)
	}
	return message, err
}
