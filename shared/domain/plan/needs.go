package plan

import (
	"cmp"
	"math"
)

// Needs estimates the resources of the most loaded machine, if it runs a metadata node, a block
// node and a gateway.
type Needs struct {
	// Objects is the number of objects in the whole cluster.
	Objects int64
	// Memory is the RAM for the processes, and for the page cache that holds the databases' indexes.
	Memory int64
	// Metadata is the disk space for rows and the block index.
	Metadata int64
	// Cores is the number of cores kept busy by a load that saturates the link, plus the monthly
	// scrub.
	Cores float64
}

// Measured resource usage. docs/reference/sizing.md describes the measurements.
const (
	restingBytes = 384 << 20 // memory under load, with few objects
	rowBytes     = 760       // disk space per object on a metadata node
	blockBytes   = 1 << 20
	entryBytes   = 190 // disk space per block in a block node's index
	inlineBytes  = 32 << 10
	// Each disk of a server has a process. restingBytes covers the first includedDisks.
	diskProcessBytes = 45 << 20
	includedDisks    = 4
	// hotShare is the fraction of the metadata that must be in memory so that a lookup needs at most
	// one disk read: the database's table indexes and filters.
	hotShare = 0.05
	// secondsPerByte is the CPU time to ingest a byte, and checkPerByte is the CPU time to read a
	// byte and verify its hash.
	secondsPerByte = 0.0039 / (1 << 20)
	checkPerByte   = 0.0007 / (1 << 20)
	monthSeconds   = 30 * 24 * 3600
)

func (f *Forecast) needs(c *Cluster) Needs {
	n := Needs{Objects: cmp.Or(c.Objects, f.Objects)}
	var used, most int64
	inZone := map[string]int64{}
	for _, s := range f.Nodes {
		used, most = used+s.Used, max(most, s.Used)
		inZone[s.Zone] += s.Used
		if c.Disks { // a zone is one machine
			most = max(most, inZone[s.Zone])
		}
	}

	share := float64(n.Objects) * float64(f.Copies) * float64(most) / float64(max(used, 1)) // replicas on the most loaded machine
	blocks := 0.0
	if c.ObjectBytes > inlineBytes {
		blocks = math.Ceil(float64(c.ObjectBytes) / blockBytes)
	}

	metadata := share * (rowBytes + blocks*entryBytes)
	n.Metadata = int64(metadata)
	n.Memory = f.processMemory(c) + int64(hotShare*metadata)
	n.Cores = float64(c.Bandwidth)*secondsPerByte + share*float64(c.ObjectBytes)*checkPerByte/monthSeconds
	return n
}

// processMemory returns the memory of the processes on the machine with the most disks.
func (f *Forecast) processMemory(c *Cluster) int64 {
	if !c.Disks {
		return restingBytes
	}

	disks := map[string]int64{} // by zone, which is one machine
	most := int64(includedDisks)
	for _, s := range f.Nodes {
		disks[s.Zone]++
		most = max(most, disks[s.Zone])
	}
	return restingBytes + (most-includedDisks)*diskProcessBytes
}
