package control

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
)

// What every process may say to and hear from the control stream, and nothing
// else: two questions that change nothing, and that something has changed. No
// consumer is made: whoever may make one chooses what it is delivered to. See
// docs/adr/0021.
const (
	// InfoSubject asks the stream's leader how far the stream goes, where the stream
	// is in another account of NATS, which exports StreamInfoSubject by this name.
	// The account of the services has that subject too, and it answers that there is
	// no JetStream.
	InfoSubject = "hangar.control.info"
	// StreamInfoSubject asks the same in the stream's own account.
	StreamInfoSubject = "$JS.API.STREAM.INFO." + streamName
	// ReadSubject asks any replica for the records from a revision on.
	ReadSubject = "$JS.API.DIRECT.GET." + streamName
	// ChangedSubject is where the stream says that it has a new record, without
	// the record.
	ChangedSubject = "hangar.control.changed.>"
)

// lastSubject asks the stream's leader for the record of a key.
const lastSubject = "$JS.API.STREAM.MSG.GET." + streamName

// batchBytes ends a batch of records that is read at once, numbersAtOnce is how many
// questions are asked at once for single ones.
const (
	batchBytes    = 16 << 20
	numbersAtOnce = 256
)

// Headers of records that were asked for, as ADR-31 of NATS has them.
const (
	subjectHeader  = "Nats-Subject"
	sequenceHeader = "Nats-Sequence"
	beforeHeader   = "Nats-Last-Sequence" // of the message before in the same batch
	pendingHeader  = "Nats-Num-Pending"
)

// extent is how far the stream goes, as its leader has it. While it has none, a server that
// keeps a copy answers for itself: led is false then, and others may know more.
type extent struct {
	created  time.Time
	last     catalog.Revision
	messages uint64 // records, with the markers of deleted ones
	led      bool
	// replicated is true if several NATS servers host the stream.
	replicated bool
}

// errLeaderless is why a copy of the stream is not taken for the newest state.
var errLeaderless = fault.New(fault.Unavailable, "too few of the NATS servers that host the control state can be reached")

// record is an entry and its key.
type record struct {
	key string
	entry
}

// ask puts a question to JetStream and reads the JSON of the answer into out.
func ask(ctx context.Context, nc *nats.Conn, subject string, request []byte, out any) error {
	msg, _, err := requestWithResend(ctx, nc, &nats.Msg{Subject: subject, Data: request}, func(*nats.Msg) bool { return true })
	if err != nil {
		return err
	}
	return readAnswer(msg, out)
}

// order has JetStream store a message that takes effect only once, however often it
// arrives. lost says that it may have taken effect although the error says otherwise.
func order(ctx context.Context, nc *nats.Conn, m *nats.Msg) (rev catalog.Revision, lost bool, err error) {
	var ack jetstream.PubAck
	msg, unheard, err := requestWithResend(ctx, nc, m, func(answer *nats.Msg) bool { return readAnswer(answer, &ack) == nil })
	if err == nil {
		err = readAnswer(msg, &ack)
	}
	return ack.Sequence, unheard > 0, err
}

func readAnswer(msg *nats.Msg, out any) error {
	var failed struct {
		Error *jetstream.APIError `json:"error"`
	}
	if err := json.Unmarshal(msg.Data, &failed); err != nil {
		return fault.Wrap(fault.Corrupt, err, "answer of JetStream")
	}
	switch {
	case failed.Error == nil:
		return json.Unmarshal(msg.Data, out)
	case failed.Error.ErrorCode == jetstream.JSErrCodeStreamNotFound:
		return jetstream.ErrStreamNotFound
	case failed.Error.ErrorCode == jetstream.JSErrCodeMessageNotFound:
		return jetstream.ErrMsgNotFound
	}
	return failed.Error
}

// readExtent asks how far the stream goes, by a subject that reaches it from the account of nc.
func readExtent(ctx context.Context, nc *nats.Conn, subject string) (extent, error) {
	var info struct {
		Created time.Time `json:"created"`
		Config  struct {
			Replicas int `json:"num_replicas"`
		} `json:"config"`
		State struct {
			Messages uint64           `json:"messages"`
			LastSeq  catalog.Revision `json:"last_seq"`
		} `json:"state"`
		Cluster *struct { // nil: there is one server
			Leader string `json:"leader"`
		} `json:"cluster"`
	}
	if err := ask(ctx, nc, subject, nil, &info); err != nil {
		return extent{}, fault.Wrap(fault.Unavailable, err, "control stream")
	}
	led := info.Cluster == nil || info.Cluster.Leader != ""
	return extent{info.Created, info.State.LastSeq, info.State.Messages, led, info.Config.Replicas > 1}, nil
}

// readLast asks the leader for the record of a key: ErrMsgNotFound when there is
// none. The client library would ask any replica.
func readLast(ctx context.Context, nc *nats.Conn, key string) (e entry, err error) {
	request, err := json.Marshal(map[string]string{"last_by_subj": subjectPrefix + key})
	if err != nil {
		return e, err
	}
	var got struct {
		Message struct {
			Sequence catalog.Revision `json:"seq"`
			Header   []byte           `json:"hdrs"`
			Data     []byte           `json:"data"`
		} `json:"message"`
	}
	if err := ask(ctx, nc, lastSubject, request, &got); err != nil {
		return e, err
	}
	e = entry{value: got.Message.Data, rev: got.Message.Sequence}
	if len(got.Message.Header) > 0 {
		h, err := nats.DecodeHeadersMsg(got.Message.Header)
		if err != nil {
			return e, fault.Wrap(fault.Corrupt, err, "header of control record %q", key)
		}
		e.marker = h.Get(operationKey) != ""
	}
	return e, nil
}

// errGap says that a message of a batch was lost on its way.
var errGap = fault.New(fault.Unavailable, "a control record was lost in transit")

// readFrom returns up to most records from a revision on, in order, and whether more
// follow. Any replica may have answered: it may be behind. For each batch it goes
// through all subjects, to say how many records are left.
func readFrom(ctx context.Context, nc *nats.Conn, from catalog.Revision, most int) (records []record, more bool, err error) {
	sub, err := nc.SubscribeSync(nc.NewInbox())
	if err != nil {
		return nil, false, err
	}
	// Fails only when the connection, and with it the subscription, has gone.
	defer func() { _ = sub.Unsubscribe() }()
	request, err := json.Marshal(map[string]uint64{"seq": max(from, 1), "batch": uint64(most), "max_bytes": batchBytes})
	if err != nil {
		return nil, false, err
	}
	if err := nc.PublishRequest(ReadSubject, sub.Subject, request); err != nil {
		return nil, false, err
	}
	last := catalog.Revision(0)
	for {
		msg, err := sub.NextMsgWithContext(ctx)
		if err != nil {
			return nil, false, err
		}
		status := msg.Header.Get("Status")
		switch {
		case status == "404": // nothing from there on
			return nil, false, nil
		case status != "" && status != "204":
			return nil, false, fault.New(fault.Unavailable, "reading control records: %s %s", status, msg.Header.Get("Description"))
		case msg.Header.Get(beforeHeader) != strconv.FormatUint(last, 10):
			return nil, false, errGap
		case status == "204":
			return records, msg.Header.Get(pendingHeader) != "0", nil
		}
		r, err := recordOf(msg)
		if err != nil {
			return nil, false, err
		}
		last = r.rev
		records = append(records, r)
	}
}

func recordOf(msg *nats.Msg) (r record, err error) {
	rev, err := strconv.ParseUint(msg.Header.Get(sequenceHeader), 10, 64)
	if err != nil {
		return r, fault.Wrap(fault.Internal, err, "control record without position")
	}
	key, ours := strings.CutPrefix(msg.Header.Get(subjectHeader), subjectPrefix)
	if !ours {
		return r, fault.New(fault.Internal, "control record of %q", msg.Header.Get(subjectHeader))
	}
	return record{key, entry{msg.Data, rev, msg.Header.Get(operationKey) != ""}}, nil
}

// readNear returns the first records of those from one revision to another, in order.
// None may mean that the replica which was asked is behind.
func readNear(ctx context.Context, nc *nats.Conn, from, to catalog.Revision) (records []record, err error) {
	numbers := make([]catalog.Revision, min(to-from+1, numbersAtOnce))
	for i := range numbers {
		numbers[i] = from + catalog.Revision(i)
	}
	found, err := readFirst(ctx, nc, numbers)
	for i, r := range found {
		if numbers[i] < from {
			continue // there is none up to the last that was found
		}
		if r == nil {
			break
		}
		records, from = append(records, *r), r.rev+1
	}
	return records, err
}

// readFirst returns for each revision the first record from there on, nil where the
// replica that was asked has none. All are asked for at once, and each costs the same
// however many records there are.
func readFirst(ctx context.Context, nc *nats.Conn, from []catalog.Revision) ([]*record, error) {
	inbox := nc.NewInbox() + "."
	sub, err := nc.SubscribeSync(inbox + "*")
	if err != nil {
		return nil, err
	}
	// Fails only when the connection, and with it the subscription, has gone.
	defer func() { _ = sub.Unsubscribe() }()
	found, answered := make([]*record, len(from)), make([]bool, len(from))
	for left := len(from); left > 0; {
		for i, rev := range from {
			if answered[i] {
				continue
			}
			request := fmt.Appendf(nil, `{"seq":%d,"next_by_subj":">"}`, max(rev, 1))
			if err := nc.PublishRequest(ReadSubject, inbox+strconv.Itoa(i), request); err != nil {
				return nil, err
			}
		}
		for left > 0 {
			msg, err := nextMessage(ctx, nc, sub)
			if errors.Is(err, errNoAnswer) {
				break // and ask again
			}
			if err != nil {
				return nil, err
			}
			i, err := strconv.Atoi(strings.TrimPrefix(msg.Subject, inbox))
			if err != nil || i < 0 || i >= len(found) {
				return nil, fault.New(fault.Internal, "unexpected response: %q", msg.Subject)
			}
			if answered[i] {
				continue
			}
			answered[i] = true
			left--
			if found[i], err = firstOf(msg); err != nil {
				return nil, err
			}
		}
	}
	return found, nil
}

// firstOf reads the answer to one question of readFirst.
func firstOf(msg *nats.Msg) (*record, error) {
	switch status := msg.Header.Get("Status"); status {
	case "":
		r, err := recordOf(msg)
		return &r, err
	case "404":
		return nil, nil
	default:
		return nil, fault.New(fault.Unavailable, "reading control records: %s %s", status, msg.Header.Get("Description"))
	}
}
