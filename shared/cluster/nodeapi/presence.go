package nodeapi

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/micro"
)

// presence answers the discovery requests of the NATS service protocol for one process.
//
// micro.AddService subscribes before its service is complete: an early request races with the
// constructor, and gets a reply without the node's status. A presence is complete before it subscribes.
type presence struct {
	name, version, description string
	metadata                   map[string]string
	// status is reported as the statistics of an endpoint on statusSubject, which replies with the
	// node's identity. Without statusSubject there is no endpoint. status may be nil.
	statusSubject string
	status        func() Status
}

const statusEndpoint = "status"

// announce answers requests until stop is called or the connection closes.
func (p presence) announce(nc *nats.Conn) (stop func() error, err error) {
	replies, err := p.replies()
	if err != nil {
		return nil, err
	}

	var subscriptions []*nats.Subscription
	stop = sync.OnceValue(func() (err error) {
		for _, s := range subscriptions {
			if failed := s.Drain(); !errors.Is(failed, nats.ErrConnectionClosed) {
				err = errors.Join(err, failed)
			}
		}
		return err
	})

	for subject, reply := range replies {
		s, err := nc.Subscribe(subject, func(m *nats.Msg) {
			// Discovery is repeated, and the requester treats a missing reply as silence.
			if data, err := json.Marshal(reply()); err == nil {
				_ = m.Respond(data)
			}
		})
		if err != nil {
			return nil, errors.Join(err, stop())
		}
		subscriptions = append(subscriptions, s)
	}
	return stop, nil
}

// replies returns the source of the reply for each subject.
func (p presence) replies() (map[string]func() any, error) {
	self := micro.ServiceIdentity{Name: p.name, ID: rand.Text(), Version: semantic(p.version), Metadata: p.metadata}
	info := micro.Info{ServiceIdentity: self, Type: micro.InfoResponseType, Description: p.description, Endpoints: []micro.EndpointInfo{}}
	all := map[string]func() any{}
	if p.statusSubject != "" {
		info.Endpoints = []micro.EndpointInfo{{Name: statusEndpoint, Subject: p.statusSubject}}
		all[p.statusSubject] = func() any { return json.RawMessage(p.metadata[infoKey]) }
	}

	verbs := map[micro.Verb]func() any{
		micro.PingVerb:  func() any { return micro.Ping{ServiceIdentity: self, Type: micro.PingResponseType} },
		micro.InfoVerb:  func() any { return info },
		micro.StatsVerb: p.statistics(self),
	}
	for verb, reply := range verbs {
		for _, scope := range []struct{ name, id string }{{}, {name: self.Name}, {name: self.Name, id: self.ID}} {
			subject, err := micro.ControlSubject(verb, scope.name, scope.id)
			if err != nil {
				return nil, err
			}
			all[subject] = reply
		}
	}
	return all, nil
}

// statistics returns the source of STATS replies. It calls p.status for one request at a time.
func (p presence) statistics(self micro.ServiceIdentity) func() any {
	started := time.Now().UTC()
	var mu sync.Mutex

	return func() any {
		stats := micro.Stats{ServiceIdentity: self, Type: micro.StatsResponseType, Started: started, Endpoints: []*micro.EndpointStats{}}
		if p.statusSubject == "" {
			return stats
		}

		endpoint := &micro.EndpointStats{Name: statusEndpoint, Subject: p.statusSubject}
		if p.status != nil {
			mu.Lock()
			defer mu.Unlock()
			endpoint.Data, _ = json.Marshal(p.status()) // without data, the node is listed without a status
		}
		stats.Endpoints = append(stats.Endpoints, endpoint)
		return stats
	}
}
