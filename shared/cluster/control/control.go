// Package control is the cluster's control state: layout, buckets, aliases,
// keys, permissions, admin tokens. It is small, read by every request and
// written rarely. It lives in one JetStream key-value bucket, is changed only
// by compare-and-set, and is mirrored in memory by every process, so that no
// request asks for it over the network. The records themselves are in package catalog.
package control
