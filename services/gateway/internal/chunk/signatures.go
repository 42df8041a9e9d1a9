package chunk

import (
	"crypto/sha256"

	"hangar.example/hangar.git/internal/multibuffer"
	"hangar.example/hangar.git/services/gateway/internal/sigv4"
)

// signatures verifies the chunks of a body in groups. The signatures form a chain, but the digests
// of the chunks are independent, so they can share the vector lanes. A nil *signatures stands for
// an unsigned body.
type signatures struct {
	chain *sigv4.Chain
	// The first count elements describe the chunks of the group. Only the first chunk can have
	// begun in an earlier group, and only the last can be incomplete.
	writes     [multibuffer.Lanes]multibuffer.Write
	claimed    [multibuffer.Lanes][sigv4.SignatureLen]byte
	count      int
	incomplete bool
}

func (s *signatures) full() bool { return s != nil && s.count == multibuffer.Lanes }

// begin starts a chunk with the signature in its header.
func (s *signatures) begin(claimed []byte) {
	copy(s.claimed[s.count][:], claimed)
	w := &s.writes[s.count]
	if w.Hash == nil {
		w.Hash = multibuffer.SHA256.New()
	}
	w.Hash.Reset()
}

// add adds data of the current chunk, which must not change until verify. If the chunk is not
// complete, verify must be the next call.
func (s *signatures) add(data []byte, complete bool) {
	if s == nil {
		return
	}
	s.writes[s.count].Data = data
	s.count++
	s.incomplete = !complete
}

// verify hashes the group, and checks the signatures of its complete chunks.
func (s *signatures) verify() error {
	if s == nil || s.count == 0 {
		return nil
	}
	group := s.writes[:s.count]
	s.count = 0
	multibuffer.SHA256.WriteAll(group)

	for i := range group {
		group[i].Data = nil
		if s.incomplete && i == len(group)-1 { // it continues in the next group
			group[0], group[i] = group[i], group[0]
			s.claimed[0] = s.claimed[i]
			break
		}
		want := s.chain.Chunk([sha256.Size]byte(group[i].Hash.Sum(nil)))
		if !want.Equal(s.claimed[i][:]) {
			return badSignature("a chunk")
		}
	}
	return nil
}
