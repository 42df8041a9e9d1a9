package miniodisks

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"hash"
	"io"
	"strings"
	"time"

	"github.com/minio/highwayhash"
	"golang.org/x/crypto/blake2b"
)

// Until June 2020 MinIO described an object in xl.json, with the parts in the same directory. When
// a later MinIO release changes such an object, MinIO embeds the xl.json document in xl.meta and
// may move the parts to legacyDir.
const (
	legacyMetaFile = "xl.json"
	legacyDir      = "legacy"
)

// legacyObject is the content of xl.json.
type legacyObject struct {
	Version, Format string
	Stat            struct {
		Size    int64
		ModTime time.Time
	}
	Erasure struct {
		Data, Parity int
		BlockSize    int64
		Distribution []int
		Checksum     []legacyChecksum
	}
	Meta  map[string]string
	Parts []legacyPart
}

type legacyPart struct {
	Number           int
	Size, ActualSize int64
}

// legacyChecksum is the bit rot protection of one drive's part file.
type legacyChecksum struct{ Name, Algorithm, Hash string }

// perBlock names the bit rot algorithm that stores a hash before each block. The other algorithms
// hash the whole file.
const perBlock = "highwayhash256S"

// legacyAlgorithms are the names of the bit rot algorithms, in the order of their numbers in
// xl.meta.
var legacyAlgorithms = []string{"", "sha256", "highwayhash256", perBlock, "blake2b"}

func isJSON(b []byte) bool { return len(b) > 0 && b[0] == '{' }

// readLegacyJournal reads an xl.json as a journal with one version.
func readLegacyJournal(f io.ReaderAt, size int64) (journal, error) {
	const largest = 16 << 20 // 10,000 parts take 3 MiB
	if size > largest {
		return journal{}, errCorrupt
	}
	text, err := readFrom(f, 0, size)
	if err != nil {
		return journal{}, err
	}
	r, err := decodeLegacyJSON(text)
	if err != nil {
		return journal{}, err
	}
	return journal{versions: []entry{{versionKey: r.versionKey, raw: text}}, inline: size}, nil
}

func decodeLegacyJSON(text []byte) (record, error) {
	var o legacyObject
	if err := json.Unmarshal(text, &o); err != nil {
		return record{}, errCorrupt
	}
	return o.record()
}

// record converts o to the record of later MinIO releases.
func (o *legacyObject) record() (record, error) {
	if o.Format != "xl" || o.Version != "1.0.0" && o.Version != "1.0.1" {
		return record{}, errNewer
	}

	r := record{
		versionKey: versionKey{modified: o.Stat.ModTime.UnixNano(), kind: kindLegacy}, size: o.Stat.Size,
		data: o.Erasure.Data, parity: o.Erasure.Parity, block: o.Erasure.BlockSize, distribution: o.Erasure.Distribution,
		system: map[string]string{}, user: map[string]string{}, checksums: o.Erasure.Checksum,
	}

	for name, value := range o.Meta {
		switch name = strings.ToLower(name); {
		case strings.HasPrefix(name, "x-minio-internal-"):
			r.system[name] = value
		case name != "md5sum":
			r.user[name] = value
		case o.Meta["etag"] == "":
			r.user["etag"] = value
		}
	}

	for _, p := range o.Parts {
		if p.ActualSize == 0 && p.Size > 0 { // written before ActualSize existed
			p.ActualSize = -1
		}
		r.parts = append(r.parts, storedPart{number: p.Number, size: p.Size, actual: p.ActualSize})
	}

	if len(r.parts) > maxParts || !r.valid() {
		return r, errCorrupt
	}
	return r, nil
}

// legacy reads an xl.json that is embedded in xl.meta.
func (p *decoder) legacy() (o legacyObject) {
	p.fields(func(name string) {
		switch name {
		case "Version":
			o.Version = p.string()
		case "Format":
			o.Format = p.string()
		case "Stat":
			p.fields(func(name string) {
				switch name {
				case "Size":
					o.Stat.Size = p.int64()
				case "ModTime":
					o.Stat.ModTime = p.time()
				}
			})
		case "Erasure":
			p.legacyErasure(&o)
		case "Meta":
			o.Meta = p.texts()
		case "Parts":
			o.Parts = readList(p, p.legacyPart)
		}
	})
	return o
}

func (p *decoder) legacyErasure(o *legacyObject) {
	e := &o.Erasure
	p.fields(func(name string) {
		switch name {
		case "DataBlocks":
			e.Data = p.int()
		case "ParityBlocks":
			e.Parity = p.int()
		case "BlockSize":
			e.BlockSize = p.int64()
		case "Distribution":
			e.Distribution = readList(p, p.int)
		case "Checksums":
			e.Checksum = readList(p, p.legacyChecksum)
		}
	})
}

func (p *decoder) legacyChecksum() (c legacyChecksum) {
	p.fields(func(name string) {
		switch name {
		case "PartNumber":
			c.Name = partFile(p.int())
		case "Algorithm":
			if n := p.int(); n >= 0 && n < len(legacyAlgorithms) {
				c.Algorithm = legacyAlgorithms[n]
			}
		case "Hash":
			c.Hash = hex.EncodeToString(p.bytes())
		}
	})
	return c
}

// legacyPart reads the metadata of a part. MinIO releases since 2024 abbreviate the field names.
func (p *decoder) legacyPart() (part legacyPart) {
	p.fields(func(name string) {
		switch name {
		case "Number", "n":
			part.Number = p.int()
		case "Size", "s":
			part.Size = p.int64()
		case "ActualSize", "as":
			part.ActualSize = p.int64()
		}
	})
	return part
}

// legacyShard opens a part file of a legacy object. Until 2019, MinIO stored a single hash for the
// whole part file. legacyShard verifies such a whole-file hash immediately.
func (h *holder) legacyShard(folder string, r *record, number int) (*shard, error) {
	name := partFile(number)
	f, size, err := openFile(h.FS, folder+"/"+name)
	if err != nil {
		if f, size, err = openFile(h.FS, folder+"/"+legacyDir+"/"+name); err != nil {
			return nil, err
		}
	}

	for _, c := range r.checksums {
		if c.Name != name || c.Algorithm == perBlock {
			continue
		}
		if err := c.verify(io.NewSectionReader(f, 0, size)); err != nil {
			f.Close()
			return nil, err
		}
		return &shard{from: h.Name, file: f, bare: true}, nil
	}
	return &shard{from: h.Name, file: f}, nil
}

func (c legacyChecksum) verify(file io.Reader) (err error) {
	var sum hash.Hash
	switch c.Algorithm {
	case "sha256":
		sum = sha256.New()
	case "blake2b":
		sum, err = blake2b.New512(nil)
	case "highwayhash256":
		sum, err = highwayhash.New(sumKey)
	default:
		err = fmt.Errorf("its checksum algorithm %q is unknown", c.Algorithm)
	}

	if err != nil {
		return err
	}
	if _, err := io.Copy(sum, file); err != nil {
		return err
	}
	if want, err := hex.DecodeString(c.Hash); err != nil || !bytes.Equal(sum.Sum(nil), want) {
		return errBitRot
	}
	return nil
}
