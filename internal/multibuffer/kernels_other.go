//go:build !amd64 || purego

package multibuffer

func md5Kernel() func(*vectors, *[Lanes]*byte, int) { return nil }

func sha256Kernel() func(*vectors, *[Lanes]*byte, int) { return nil }
