package subprocess

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime"
	"sync"
	"syscall"

	"hangar.example/hangar.git/internal/lifecycle"
)

// childFlag is the first argument of a child process.
const childFlag = "--child"

// Child is the child's end of a Process.
type Child struct {
	// Group stops when the parent calls Stop. If one of its parts fails, the child ends.
	Group    *lifecycle.Group
	handlers map[string]func([]byte) ([]byte, error)

	mu  sync.Mutex
	out *json.Encoder // guarded by mu
}

// Main returns at once, unless this process was started by Start with the given name. Then it serves
// the methods that setup handles, and exits.
func Main(name string, setup func(*Child)) {
	if len(os.Args) < 2 || os.Args[1] != childFlag+"="+name {
		return
	}

	// Terminals and service managers signal all processes, but the parent still has requests to finish.
	signal.Notify(make(chan os.Signal, 1), os.Interrupt, syscall.SIGTERM)
	if runtime.GOOS == "linux" {
		_ = os.WriteFile("/proc/self/comm", []byte(name), 0) // otherwise top shows "exe"
	}

	responses := os.Stdout
	os.Stdout = os.Stderr
	serve(os.Stdin, responses, setup)
	os.Exit(0)
}

// serve returns when the child's group has stopped, or at once when the parent is gone.
func serve(in io.Reader, out io.Writer, setup func(*Child)) {
	ctx, stop := context.WithCancel(context.Background())
	defer stop()

	c := &Child{handlers: map[string]func([]byte) ([]byte, error){}, out: json.NewEncoder(out)}
	ended := make(chan error, 2)
	go func() {
		ended <- lifecycle.Run(ctx, func(g *lifecycle.Group) error {
			c.Group = g
			setup(c)
			go func() { ended <- c.receive(in, stop) }()
			return nil
		})
	}()
	c.send(message{Err: encodeError(<-ended)})
}

func (c *Child) receive(in io.Reader, stop func()) error {
	requests := json.NewDecoder(in)
	for {
		var request message
		if err := requests.Decode(&request); err != nil {
			return err
		}

		switch handler := c.handlers[request.Method]; {
		case request.ID == 0:
			stop()
		case handler == nil:
			return fmt.Errorf("unknown method %q", request.Method)
		default:
			go func() {
				body, err := handler(request.Body)
				c.send(message{ID: request.ID, Body: body, Err: encodeError(err)})
			}()
		}
	}
}

func (c *Child) send(m message) {
	c.mu.Lock()
	defer c.mu.Unlock()
	_ = c.out.Encode(m) // fails only if the parent is gone, which receive notices
}
