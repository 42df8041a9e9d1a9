// Package scale runs clusters of up to a hundred metadata and a hundred block nodes in one process,
// and bounds their messages, bytes and connections. The nodes are the real services. They talk
// through a real NATS server and over TCP, as separate machines do.
package scale
