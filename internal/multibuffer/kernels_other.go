//go:build !amd64 || purego

package multibuffer

func md5Kernel() kernel { return kernel{} }

func sha256Kernel() kernel { return kernel{} }
