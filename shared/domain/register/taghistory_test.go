package register

import (
	"slices"
	"testing"
)

// TestReplicaReportsEarlierBallots checks that a replica reports all ballots under which it accepted
// an operation, and whether it may have forgotten earlier ballots.
func TestReplicaReportsEarlierBallots(t *testing.T) {
	carry := func(op, tag int64) Request {
		return Request{Kind: Apply, Row: Row{Tag: at(tag), Op: at(op), Value: &Value{}}}
	}
	tests := []struct {
		name  string
		took  []Request
		start int // the replica restarts before the request with this index
		want  []Tag
	}{
		{"its own tag alone", []Request{write(10), write(20)}, 0, nil},
		{"carried on", []Request{write(10), carry(10, 20), carry(10, 30)}, 0, []Tag{at(20), at(10)}},
		{"carried on after another one", []Request{write(10), write(15), carry(10, 20), write(40)}, 0, []Tag{at(10)}},
		{"never under its own tag", []Request{write(5), carry(10, 20), write(40)}, 0, []Tag{{}}},
		{"carried on after a start", []Request{write(10), carry(10, 20), carry(10, 30)}, 2, []Tag{at(20)}},
		{"refused", []Request{write(10), carry(10, 30), carry(10, 20)}, 0, []Tag{at(10)}},
		{"long ago", []Request{write(10), carry(10, 10+tagHistoryMaxAge)}, 0, nil},
	}

	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			p, row := NewPromises(0), new(State)
			for i, q := range test.took {
				if i == test.start {
					p = NewPromises(0)
				}
				ask(p, 1, row, q)
			}
			r, _, _ := p.Handle(1, row, Tag{}, Request{Kind: Prepare, Ballot: at(2 * tagHistoryMaxAge), AskOp: at(10)})
			if !slices.Equal(r.Earlier, test.want) {
				t.Errorf("before %v it was taken under %v, want %v", r.SeenAt, r.Earlier, test.want)
			}
		})
	}
}

// TestBallotHistoryIsBounded checks that a replica's history of ballots stays bounded, however many
// operations are rewritten.
func TestBallotHistoryIsBounded(t *testing.T) {
	p := NewPromises(0)
	for i := range int64(3 * tagHistoryRoom) {
		row := new(State)
		ask(p, 1, row, write(2*i+1))
		q := write(2*i + 2)
		q.Row.Op = at(2*i + 1)
		ask(p, 1, row, q)
	}
	if n := len(p.tagHistory.young) + len(p.tagHistory.old); n > 2*tagHistoryRoom {
		t.Errorf("%d are remembered", n)
	}
}
