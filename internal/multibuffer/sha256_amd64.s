//go:build !purego

#include "textflag.h"
#include "message_amd64.h"

// SHA-256 (FIPS 180-4) of eight lanes. R14 is the offset of the current round in the constants at
// DI, and an eighth of its offset in the message schedule.

DATA byteSwap<>+0(SB)/8, $0x0405060700010203
DATA byteSwap<>+8(SB)/8, $0x0c0d0e0f08090a0b
GLOBL byteSwap<>(SB), RODATA|NOPTR, $16

#define LOAD_BIG_ENDIAN(i) \
	TRANSPOSE(i);                       \
	VBROADCASTI128 byteSwap<>(SB), Y12; \
	VPSHUFB        Y12, Y8, Y8;         \
	VPSHUFB        Y12, Y9, Y9;         \
	VPSHUFB        Y12, Y10, Y10;       \
	VPSHUFB        Y12, Y11, Y11;       \
	STORE_WORDS(i)

#define SCHEDULED(i) (32*(i))(R12)(R14*8)

// ROUND leaves the new a in h, and the new e in d.
#define ROUND(i, a, b, c, d, e, f, g, h) \
	VPBROADCASTD (4*(i))(DI)(R14*1), Y8; \
	VPADDD       SCHEDULED(i), Y8, Y8;   \
	VPADDD       Y8, h, h;               \
	CHOOSE(e, f, g, Y8);                 \
	VPADDD       Y8, h, h;               \
	BIG_SIGMA(6, 11, 25, e, Y9);         \
	VPADDD       Y9, h, h;               \
	VPADDD       h, d, d;                \
	MAJORITY(a, b, c, Y8);               \
	VPADDD       Y8, h, h;               \
	BIG_SIGMA(2, 13, 22, a, Y9);         \
	VPADDD       Y9, h, h

// XOR_ROTATED computes sum ^= x >>> n. It clobbers Y14 and Y15.
#define XOR_ROTATED(n, x, sum) \
	VPSRLD $(n), x, Y14;      \
	VPSLLD $(32-(n)), x, Y15; \
	VPXOR  Y15, Y14, Y14;     \
	VPXOR  Y14, sum, sum

#define SMALL_SIGMA(r1, r2, shift, x, sum) \
	VPSRLD $(shift), x, sum; \
	XOR_ROTATED(r1, x, sum); \
	XOR_ROTATED(r2, x, sum)

#define BIG_SIGMA(r1, r2, r3, x, sum) \
	VPSRLD $(r1), x, sum;      \
	VPSLLD $(32-(r1)), x, Y15; \
	VPXOR  Y15, sum, sum;      \
	XOR_ROTATED(r2, x, sum);   \
	XOR_ROTATED(r3, x, sum)

#define CHOOSE(e, f, g, out) \
	VPXOR f, g, out;   \
	VPAND e, out, out; \
	VPXOR g, out, out

#define MAJORITY(a, b, c, out) \
	VPXOR b, c, out;   \
	VPAND b, c, Y14;   \
	VPAND a, out, out; \
	VPXOR Y14, out, out

// func sha256AVX2(state *vectors, data *[Lanes]*byte, n int, constants *[64]uint32)
TEXT ·sha256AVX2(SB), 0, $2080-32
	MOVQ state+0(FP), R13
	MOVQ data+8(FP), SI
	MOVQ n+16(FP), R15
	MOVQ constants+24(FP), DI

#include "sha256_amd64.h"

#undef SMALL_SIGMA
#undef BIG_SIGMA
#undef CHOOSE
#undef MAJORITY

// The truth table 0x96 is the XOR of three values.
#define XOR_TWO_ROTATED(r1, r2, x, sum) \
	VPRORD     $(r1), x, Y14; \
	VPRORD     $(r2), x, Y15; \
	VPTERNLOGD $0x96, Y15, Y14, sum

#define SMALL_SIGMA(r1, r2, shift, x, sum) \
	VPSRLD $(shift), x, sum; \
	XOR_TWO_ROTATED(r1, r2, x, sum)

#define BIG_SIGMA(r1, r2, r3, x, sum) \
	VPRORD $(r3), x, sum; \
	XOR_TWO_ROTATED(r1, r2, x, sum)

#define CHOOSE(e, f, g, out) \
	VMOVDQA    g, out; \
	VPTERNLOGD $0xd8, e, f, out

#define MAJORITY(a, b, c, out) \
	VMOVDQA    c, out; \
	VPTERNLOGD $0xe8, a, b, out

// func sha256AVX512(state *vectors, data *[Lanes]*byte, n int, constants *[64]uint32)
TEXT ·sha256AVX512(SB), 0, $2080-32
	MOVQ state+0(FP), R13
	MOVQ data+8(FP), SI
	MOVQ n+16(FP), R15
	MOVQ constants+24(FP), DI

#include "sha256_amd64.h"
