// Package recovery tests the promise of hangar recover in simulated clusters: an acknowledged version
// that is intact on an attached machine can be got back by following the printed advice, and nothing
// that was deleted or revoked returns unasked.
//
// The tests do not ask the store which data has survived. After each batch of writes they search the
// machines' files for the keys and the content, and they know which of those copies a fault destroys.
//
// HANGAR_LONG=1 plays all pairs of faults instead of a sample.
package recovery
