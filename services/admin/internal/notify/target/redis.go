package target

import (
	"context"
	"encoding/json"
	"errors"
	"math"
	"net"

	"github.com/gomodule/redigo/redis"
)

// The formats in which messages are stored in Redis. The last two formats are compatible with
// MinIO.
const (
	redisList      = "list"
	redisStream    = "stream"
	redisNamespace = "namespace"
	redisAccess    = "access"
)

// redisSession adds messages to the list, stream or hash at one Redis key.
type redisSession struct {
	conn        net.Conn
	client      redis.Conn
	key, format string
}

func newRedis(a *address) (Target, error) {
	key := a.name()
	db := a.number("db", 0, math.MaxInt16)
	format := a.choice("format", redisList, redisStream, redisNamespace, redisAccess)
	if key == "" {
		return nil, errors.New("the address must end with a key, such as redis://example.org:6379/events")
	}

	user, password := a.credentials()
	p := newPool(func(ctx context.Context) (session, error) {
		return handshake(ctx, a, a.hostPort("6379", "6379"), func(conn net.Conn) (session, error) {
			client, err := redis.DialContext(ctx, "tcp", "", redis.DialUsername(user), redis.DialPassword(password), redis.DialDatabase(db),
				redis.DialContextFunc(func(context.Context, string, string) (net.Conn, error) { return conn, nil }))
			return &redisSession{conn, client, key, format}, err
		})
	})
	p.onlyEvents = format == redisNamespace || format == redisAccess
	return p, nil
}

func (s *redisSession) send(_ context.Context, m Message) error {
	name, args, err := s.command(m)
	if err == nil {
		_, err = s.client.Do(name, append([]any{s.key}, args...)...)
	}
	return err
}

// command returns the Redis command that stores a message, and the arguments that follow the key.
func (s *redisSession) command(m Message) (name string, args []any, err error) {
	switch s.format {
	case redisList:
		return "RPUSH", []any{m.Body}, nil
	case redisStream:
		return "XADD", []any{"*", "event", m.Body}, nil
	}

	var event struct {
		EventName string
		Records   []json.RawMessage
	}
	if err := json.Unmarshal(m.Body, &event); err != nil {
		return "", nil, err
	}

	switch {
	case len(event.Records) == 0: // a test event is not stored: consumers of MinIO's formats could not parse it
		return "TYPE", nil, nil
	case s.format == redisAccess:
		var first struct{ EventTime string }
		if err := json.Unmarshal(event.Records[0], &first); err != nil {
			return "", nil, err
		}
		value, err := json.Marshal([]map[string]any{{"Event": event.Records, "EventTime": first.EventTime}})
		return "RPUSH", []any{value}, err
	case event.EventName == "s3:ObjectRemoved:Delete" || event.EventName == "s3:LifecycleExpiration:Delete":
		return "HDEL", []any{m.Key}, nil
	}
	value, err := json.Marshal(map[string]any{"Records": event.Records})
	return "HSET", []any{m.Key, value}, err
}

func (s *redisSession) close() { _ = s.conn.Close() }

// TakesAudit reports whether a target can receive audit entries as well as bucket events.
func TakesAudit(t Target) bool {
	p, ok := t.(*pool)
	return !ok || !p.onlyEvents
}
