package miniodisks

import (
	"bytes"
	"testing"

	"hangar.example/hangar.git/internal/test/fuzztest"
)

func FuzzMessagePackCost(f *testing.F) {
	const (
		oldFormat = "XL2 1   \x81\xa8Versions"
		endless   = "\xff\xff\xff\xff" // the largest length of an array or a map
	)
	drives, _ := newDrives(f)
	put(f, drives, []int{0}, "b/k", written{id: 3, at: 3, marker: true}, written{id: 1, at: 1, content: "small", inline: true})

	seeds := []fuzztest.Seed{
		{Head: string(drives[0]["b/k/"+metaFile].Data)},
		{Head: oldFormat + "\xdd" + endless, Unit: "\x80"},
		{Head: oldFormat + "\xdd" + endless, Unit: "\x81\xa4Type\x02"},
		{Head: oldFormat, Unit: "\x91"},
		{Head: oldFormat + "\x91\x81\xa6DelObj\x81\xa7MetaSys\xdf" + endless, Unit: "\xa1a\xa1b"},
		{Head: "\x81\xa5V2Obj\x81\xa8PartNums\xdd" + endless, Unit: "\x01"},
		{Head: "XL2 \x01\x00\x01\x00\xc4\x01\x80\x01\xdf" + endless, Unit: "\xa0\xc4\x00"},
		{Head: "XL2 \x01\x00\x03\x00\xc6" + endless},
		{Head: "\x82\xa4Type\x03\xa5V1Obj\x81\xa5Parts\xdd" + endless, Unit: "\x80"},
		{Head: "\x82\xa4Type\x03\xa5V1Obj\x81\xa7Erasure\x81\xa9Checksums\xdd" + endless, Unit: "\x81\xaaPartNumber\x01"},
	}

	fuzztest.Run(f, fuzztest.Budget{}, seeds, func(_ *testing.T, b []byte) {
		// Only the cost matters here, not whether the file is valid.
		_, _ = decode(b)
		j, err := readJournal(bytes.NewReader(b), int64(len(b)))
		if err != nil {
			return
		}
		for _, e := range j.versions {
			_, _ = decode(e.raw)
		}
		_, _, _ = j.content(bytes.NewReader(b), int64(len(b)), "null")
	})
}

// FuzzLegacyJSONCost bounds the cost of an xl.json.
func FuzzLegacyJSONCost(f *testing.F) {
	const head = `{"version":"1.0.1","format":"xl",`
	seeds := []fuzztest.Seed{
		{Head: head + `"stat":{"size":1},"erasure":{"data":1,"blockSize":1,"distribution":[1]},"parts":[{"number":1,"size":1}]}`},
		{Head: head + `"parts":[`, Unit: "{},", Tail: "{}]}"},
		{Head: head + `"erasure":{"checksum":[`, Unit: "{},", Tail: "{}]}}"},
		{Head: head + `"erasure":{"distribution":[`, Unit: "1,", Tail: "1]}}"},
		{Head: head + `"meta":{`, Unit: `"a":"",`, Tail: `"a":""}}`},
		{Head: head + `"minio":`, Unit: "["},
	}
	fuzztest.Run(f, fuzztest.Budget{}, seeds, func(_ *testing.T, b []byte) {
		_, _ = readJournal(bytes.NewReader(b), int64(len(b))) // only the cost matters here
	})
}
