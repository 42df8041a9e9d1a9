package rpc

import "sync"

// HandleEach registers handlers by subject through handle, which is Server.Handle or
// Server.HandleQueue. After an error, none of them stays registered. The returned function removes
// all of them, and may be called more than once.
func HandleEach(handle func(string, Handler) (func(), error), handlers map[string]Handler) (stop func(), err error) {
	var stops []func()
	stop = sync.OnceFunc(func() { stopAll(stops) })
	for subject, h := range handlers {
		s, err := handle(subject, h)
		if err != nil {
			stop()
			return nil, err
		}
		stops = append(stops, s)
	}
	return stop, nil
}
