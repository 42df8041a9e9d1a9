package badgerkv

import (
	"reflect"

	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/ristretto/v2/z"
)

// stopSizePolling stops the goroutine in which Badger lists its directory every minute. The listing
// wakes a sleeping disk, and only feeds metrics that are disabled. Badger has no option to turn the
// listing off.
func stopSizePolling(db *badger.DB) (done bool) {
	closer := reflect.ValueOf(db).Elem().FieldByName("closers").FieldByName("updateSize")
	if !closer.IsValid() || closer.Type() != reflect.TypeFor[*z.Closer]() {
		return false // a different version of Badger, with which TestStopSizePolling fails
	}
	(*z.Closer)(closer.UnsafePointer()).Signal()
	return true
}
