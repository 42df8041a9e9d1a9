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

// ROUND leaves the new a in h, and the new e in d.
#define ROUND(i, a, b, c, d, e, f, g, h) \
	VPBROADCASTD (4*(i))(DI)(R14*1), Y8; \
	VPADDD       SCHEDULED(i), Y8, Y8;   \
	VPADDD       Y8, h, h;               \
	VPXOR        f, g, Y8;               \
	VPAND        e, Y8, Y8;              \
	VPXOR        g, Y8, Y8;              \
	VPADDD       Y8, h, h;               \
	BIG_SIGMA(6, 11, 25, e, Y9);         \
	VPADDD       Y9, h, h;               \
	VPADDD       h, d, d;                \
	VPXOR        b, c, Y8;               \
	VPAND        b, c, Y10;              \
	VPAND        a, Y8, Y8;              \
	VPXOR        Y10, Y8, Y8;            \
	VPADDD       Y8, h, h;               \
	BIG_SIGMA(2, 13, 22, a, Y9);         \
	VPADDD       Y9, h, h

// func sha256AVX2(state *vectors, data *[Lanes]*byte, n int, constants *[64]uint32)
TEXT ·sha256AVX2(SB), 0, $2080-32
	MOVQ state+0(FP), R13
	MOVQ data+8(FP), SI
	LOAD_POINTERS(SI)
	MOVQ constants+24(FP), DI
	LEAQ 31(SP), R12
	ANDQ $-32, R12
	XORQ SI, SI

	VMOVDQU 0(R13), Y0
	VMOVDQU 32(R13), Y1
	VMOVDQU 64(R13), Y2
	VMOVDQU 96(R13), Y3
	VMOVDQU 128(R13), Y4
	VMOVDQU 160(R13), Y5
	VMOVDQU 192(R13), Y6
	VMOVDQU 224(R13), Y7

block:
	LOAD_BIG_ENDIAN(0)
	LOAD_BIG_ENDIAN(4)
	LOAD_BIG_ENDIAN(8)
	LOAD_BIG_ENDIAN(12)

	MOVQ $(4*16), R14

schedule:
	VMOVDQA SCHEDULED(-15), Y8
	SMALL_SIGMA(7, 18, 3, Y8, Y9)
	VPADDD  SCHEDULED(-16), Y9, Y9
	VPADDD  SCHEDULED(-7), Y9, Y9
	VMOVDQA SCHEDULED(-2), Y10
	SMALL_SIGMA(17, 19, 10, Y10, Y11)
	VPADDD  Y11, Y9, Y9
	VMOVDQA Y9, SCHEDULED(0)
	ADDQ    $4, R14
	CMPQ    R14, $(4*64)
	JB      schedule

	XORQ R14, R14

rounds:
	ROUND(0, Y0, Y1, Y2, Y3, Y4, Y5, Y6, Y7)
	ROUND(1, Y7, Y0, Y1, Y2, Y3, Y4, Y5, Y6)
	ROUND(2, Y6, Y7, Y0, Y1, Y2, Y3, Y4, Y5)
	ROUND(3, Y5, Y6, Y7, Y0, Y1, Y2, Y3, Y4)
	ROUND(4, Y4, Y5, Y6, Y7, Y0, Y1, Y2, Y3)
	ROUND(5, Y3, Y4, Y5, Y6, Y7, Y0, Y1, Y2)
	ROUND(6, Y2, Y3, Y4, Y5, Y6, Y7, Y0, Y1)
	ROUND(7, Y1, Y2, Y3, Y4, Y5, Y6, Y7, Y0)
	ADDQ $(4*8), R14
	CMPQ R14, $(4*64)
	JB   rounds

	ACCUMULATE(0, Y0)
	ACCUMULATE(1, Y1)
	ACCUMULATE(2, Y2)
	ACCUMULATE(3, Y3)
	ACCUMULATE(4, Y4)
	ACCUMULATE(5, Y5)
	ACCUMULATE(6, Y6)
	ACCUMULATE(7, Y7)

	ADDQ $64, SI
	CMPQ SI, n+16(FP)
	JB   block

	VZEROUPPER
	RET
