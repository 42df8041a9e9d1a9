//go:build compose

package compose

import (
	"slices"
	"testing"

	"hangar.example/hangar.git/tests/features"
)

// TestQuick is the short form that CI runs. Its trace collector is on another machine.
func TestQuick(t *testing.T) {
	d := newHosts(t, 1)[0]
	receiver := features.Listen(t, clientIP+":0")
	options := []string{"HANGAR_S3_BIND=0.0.0.0", "HOSTS=" + d.hostIP}
	for name, value := range features.TraceSettings(receiver.Addr) {
		options = append(options, name+"="+value)
	}

	d.checkGuide("compose", "make up", d.makeUp(options...))
	d.connect()
	t.Run("the guide stores a file", d.storeFirstFile)
	checkData := d.seed()

	const others = "(nats|admin|meta|blocks|balancer)"
	before := d.containers(others)
	var printed string
	d.underLoad("SCALE=3", func() { printed = d.makeUp("SCALE=3") })
	d.checkGuide("compose-changes", "make up SCALE=3", printed)
	d.checkSize(map[string]int{"gateway": 3})
	if after := d.containers(others); !slices.Equal(after, before) {
		t.Errorf("scaling the gateways replaced other containers: got %v, want %v", after, before)
	}
	checkData()
	receiver.AwaitTrace(t, d.putBlock())

	d.compose("stop", "admin-1")
	d.hangar("bucket", "list")
	d.compose("exec", "-T", "cli", "hangar", "bucket", "list")

	d.run("make", d.makeArgs("down")...)
	if left := d.containers(""); len(left) > 0 {
		t.Errorf("containers after make down: got %v, want none", left)
	}
}
