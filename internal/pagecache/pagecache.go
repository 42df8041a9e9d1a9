// Package pagecache gets reads past the kernel's page cache, so that they test the disk. Only Linux
// is supported.
package pagecache
