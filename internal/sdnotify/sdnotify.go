// Package sdnotify reports the progress of a start to systemd, for units with Type=notify. Without
// NOTIFY_SOCKET it does nothing.
package sdnotify

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"strings"
	"time"
)

// Ready ends the start of the unit. `systemctl status` shows the text.
func Ready(status string) { notify("READY=1", status) }

// ReadyAfter calls Ready after a delay, unless the returned timer is stopped. It is for a start that
// waits for other machines, which may be down for days and must not block the boot.
func ReadyAfter(delay time.Duration, status string) *time.Timer {
	return time.AfterFunc(delay, func() { Ready(status) })
}

// Starting reports progress, and keeps the unit's start timeout from ending a long start.
func Starting(status string) {
	notify(fmt.Sprint("EXTEND_TIMEOUT_USEC=", time.Hour.Microseconds()), status)
}

func notify(state, status string) {
	socket := os.Getenv("NOTIFY_SOCKET")
	if socket == "" {
		return
	}
	if err := send(socket, state+"\nSTATUS="+strings.ReplaceAll(status, "\n", " ")); err != nil {
		slog.Warn("cannot notify the service manager", "error", err)
	}
}

func send(socket, message string) error {
	conn, err := new(net.Dialer).DialContext(context.Background(), "unixgram", socket)
	if err != nil {
		return err
	}
	defer conn.Close()

	if err := conn.SetWriteDeadline(time.Now().Add(5 * time.Second)); err != nil {
		return err
	}
	_, err = conn.Write([]byte(message))
	return err
}
