package control

import (
	"bytes"
	"encoding/json"
	"strconv"
	"strings"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/shared/domain/object"
)

// BucketName is the JetStream key-value bucket that holds the control state.
const BucketName = "hangar_control"

const (
	streamName    = "KV_" + BucketName
	subjectPrefix = "$KV." + BucketName + "."
	operationKey  = "KV-Operation" // header of a delete marker, whatever its value
	// markerOperation is not the DEL of NATS, because `nats kv compact` purges such markers. A process
	// that was offline would then keep a deleted access key.
	markerOperation = "DELETED"
)

// envelope is how a record is stored. Its format is the feature level that a reader
// must know: an older process refuses the record, so that it never acts on half a
// truth. That of the cluster's own record is the level of the cluster, hence whoever
// is older finds no cluster to join.
type envelope struct {
	Format feature.Level   `json:"format"`
	Data   json.RawMessage `json:"data"`
}

// leveled is implemented by records that choose their format, instead of using feature.Oldest.
type leveled interface{ ReadableFrom() feature.Level }

// The keys of the control state. Those that end in a dot are prefixes.
const (
	keyCluster  = "cluster"
	keyLayout   = "layout"
	keyStaged   = "layout-staged"
	keyHistory  = "layout-history"
	keyLease    = "leader"
	keyAges     = "ages"
	keyMarkers  = "markers"
	keyDefaults = "defaults"
	keyLines    = "lines"
	keySignIns  = "sign-ins"
	keyProbe    = "write-probe"
	prefixKey   = "key."
	prefixBkt   = "bucket."
	prefixName  = "alias."
	prefixTok   = "token."
	prefixPol   = "policy."
	prefixGroup = "group."
)

func keyOfKey(id string) string                 { return prefixKey + escapeName(id) }
func keyOfBucket(id object.BucketID) string     { return prefixBkt + id.String() }
func keyOfAlias(name string) string             { return prefixName + name }
func keyOfToken(id string) string               { return prefixTok + id }
func kindAndName(key string) (kind, nam string) { k, n, _ := strings.Cut(key, "."); return k, n }

// decidesAccess reports whether a record affects the authorization of S3 and K2V requests. Admin tokens
// do, because the console signs requests with keys derived from them. The stream keeps the last message
// of each record, including delete markers, so it always has the newest such change.
func decidesAccess(key string) bool {
	return strings.HasPrefix(key, prefixKey) || strings.HasPrefix(key, prefixBkt) || strings.HasPrefix(key, prefixName) || strings.HasPrefix(key, prefixTok)
}

func encodeRecord(v any) ([]byte, error) {
	data, err := json.Marshal(v)
	if err != nil {
		return nil, fault.Wrap(fault.Internal, err, "encode control record")
	}
	return json.Marshal(envelope{Format: formatOf(v), Data: data})
}

// formatOf is the feature level that is needed to read a record of v.
func formatOf(v any) feature.Level {
	if l, ok := v.(leveled); ok {
		return l.ReadableFrom()
	}
	return feature.Oldest
}

// levelOf is the feature level that a stored record needs, 0 for what is none.
func levelOf(b []byte) feature.Level {
	var e struct{ Format feature.Level }
	if json.Unmarshal(b, &e) != nil {
		return 0
	}
	return e.Format
}

// plainEnvelope takes an envelope off that is as encodeRecord made it, which costs less
// than to parse it: there may be hundreds of thousands. Whether its data is JSON is for
// the caller to find out.
func plainEnvelope(b []byte) (e envelope, ok bool) {
	body, _ := cutAuth(b)
	rest, begins := bytes.CutPrefix(body, []byte(`{"format":`))
	number, data, cut := bytes.Cut(rest, []byte(`,"data":`))
	ends := len(body) < len(b)
	format, err := strconv.ParseUint(string(number), 10, 31)
	return envelope{Format: feature.Level(format), Data: data}, begins && cut && ends && err == nil
}

// sameData reports whether two stored records differ at most in their format and signature.
func sameData(a, b []byte) bool {
	x, okA := plainEnvelope(a)
	y, okB := plainEnvelope(b)
	return okA && okB && bytes.Equal(x.Data, y.Data)
}

// decodeRecord reads a stored record into a value of type T.
func decodeRecord[T any](b []byte) (*T, error) {
	if e, ok := plainEnvelope(b); ok {
		if v, err := openEnvelope[T](e); err == nil {
			return v, nil
		}
	}
	var e envelope
	if err := json.Unmarshal(b, &e); err != nil {
		return nil, fault.Wrap(fault.Corrupt, err, "control record")
	}
	return openEnvelope[T](e)
}

func openEnvelope[T any](e envelope) (*T, error) {
	if e.Format < 1 {
		return nil, fault.New(fault.Corrupt, "control record of format %d", e.Format)
	}
	if err := e.Format.Outgrown(); err != nil {
		return nil, fault.New(fault.NotImplemented, "%s", err)
	}
	v := new(T)
	if err := json.Unmarshal(e.Data, v); err != nil {
		return nil, fault.Wrap(fault.Corrupt, err, "control record")
	}
	if c, ok := any(v).(*catalog.Cluster); ok {
		c.Level = e.Format
	}
	return v, nil
}
