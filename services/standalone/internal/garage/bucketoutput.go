package garage

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"hangar.example/hangar.git/shared/cluster/adminv2"
)

func printBuckets(w io.Writer, buckets []adminv2.BucketItem) {
	slices.SortStableFunc(buckets, func(a, b adminv2.BucketItem) int { return a.Created.Compare(b.Created) })
	t := table{{"ID", "Created", "Global aliases", "Local aliases"}}
	for _, b := range buckets {
		var local []string
		for _, a := range b.LocalAliases {
			local = append(local, a.AccessKeyID+":"+a.Alias)
		}
		t.add(shortID(b.ID), formatDate(b.Created), abbreviate(b.GlobalAliases), abbreviate(local))
	}
	t.print(w)
}

func bothSizes(bytes int64) string { return binarySize(bytes) + " (" + decimalSize(bytes) + ")" }

func printBucket(w io.Writer, b adminv2.BucketInfo) {
	var t table
	t.add("Bucket:", string(b.ID))
	t.add("Created:", formatTime(b.Created))
	t.add()
	t.add("Size:", bothSizes(b.Bytes))
	t.add("Objects:", fmt.Sprint(b.Objects))
	if b.UnfinishedUploads > 0 {
		t.add("Unfinished uploads:", fmt.Sprint(b.UnfinishedMultipartUploads, " multipart uploads"))
		t.add("", fmt.Sprint(b.UnfinishedUploads, " including regular uploads"))
		t.add("Size of unfinished multipart uploads:", bothSizes(b.UnfinishedMultipartUploadBytes))
	}

	t.add()
	t.add("Website access:", fmt.Sprint(b.WebsiteAccess))
	if site := b.WebsiteConfig; site != nil {
		errorDocument := "(not defined)"
		if site.ErrorDocument != nil {
			errorDocument = *site.ErrorDocument
		}
		t.add("  index document:", site.IndexDocument)
		t.add("  error document:", errorDocument)
	}
	addQuotas(&t, b.Quotas)

	if len(b.GlobalAliases) == 1 {
		t.add()
		t.add("Global alias:", b.GlobalAliases[0])
	} else if len(b.GlobalAliases) > 1 {
		t.add()
		t.addList("Global aliases:", b.GlobalAliases)
	}
	fmt.Fprintln(w, "==== BUCKET INFORMATION ====")
	t.print(w)

	keys := table{{"Permissions", "Access key", "", "Local aliases"}}
	for _, k := range b.Keys {
		keys.add(formatPermissions(k.Permissions), k.AccessKeyID, k.Name, strings.Join(k.BucketLocalAliases, ","))
	}
	fmt.Fprintln(w, "\n==== KEYS FOR THIS BUCKET ====")
	keys.print(w)
}

func addQuotas(t *table, q adminv2.BucketQuotas) {
	if q.MaxSize == nil && q.MaxObjects == nil {
		return
	}
	t.add()
	t.add("Quotas:", "enabled")
	if q.MaxSize != nil {
		t.add("  maximum size:", bothSizes(*q.MaxSize))
	}
	if q.MaxObjects != nil {
		t.add("  maximum number of objects:", fmt.Sprint(*q.MaxObjects))
	}
}

// formatPermissions returns "RWO", with a space for each missing permission.
func formatPermissions(p adminv2.BucketPerm) string {
	letters := []byte("RWO")
	for i, granted := range []bool{p.Read, p.Write, p.Owner} {
		if !granted {
			letters[i] = ' '
		}
	}
	return string(letters)
}
