//go:build !purego

#include "textflag.h"
#include "message_amd64.h"

// MD5 (RFC 1321) of eight lanes. A step waits for b, the result of the previous one, so it uses b
// as late as it can. DI points to the constants, and Y4 has all bits set.

#define ADD_INPUT(a, step, word) \
	VPBROADCASTD (4*(step))(DI), Y8;    \
	VPADDD       WORD_AT(word), Y8, Y8; \
	VPADDD       Y8, a, a

// FINISH computes a = b + ((a + Y8) <<< shift).
#define FINISH(a, b, shift) \
	VPADDD Y8, a, a;           \
	VPSLLD $(shift), a, Y8;    \
	VPSRLD $(32-(shift)), a, a; \
	VPOR   Y8, a, a;           \
	VPADDD b, a, a

#define STEP_F(a, b, c, d) \
	VPXOR c, d, Y8;  \
	VPAND b, Y8, Y8; \
	VPXOR d, Y8, Y8

// The two terms of G have no bit in common, so they can be added separately.
#define STEP_G(a, b, c, d) \
	VPANDN c, d, Y8; \
	VPADDD Y8, a, a; \
	VPAND  b, d, Y8

#define STEP_H(a, b, c, d) \
	VPXOR c, d, Y8; \
	VPXOR b, Y8, Y8

#define STEP_I(a, b, c, d) \
	VPXOR Y4, d, Y8; \
	VPOR  b, Y8, Y8; \
	VPXOR c, Y8, Y8

// FOUR performs four steps, with their message words and their rotations.
#define FOUR(MIX, step, w0, w1, w2, w3, s0, s1, s2, s3) \
	ADD_INPUT(Y0, (step)+0, w0); MIX(Y0, Y1, Y2, Y3); FINISH(Y0, Y1, s0); \
	ADD_INPUT(Y3, (step)+1, w1); MIX(Y3, Y0, Y1, Y2); FINISH(Y3, Y0, s1); \
	ADD_INPUT(Y2, (step)+2, w2); MIX(Y2, Y3, Y0, Y1); FINISH(Y2, Y3, s2); \
	ADD_INPUT(Y1, (step)+3, w3); MIX(Y1, Y2, Y3, Y0); FINISH(Y1, Y2, s3)

// func md5AVX2(state *vectors, data *[Lanes]*byte, n int, constants *[64]uint32)
TEXT ·md5AVX2(SB), 0, $544-32
	MOVQ state+0(FP), R13
	MOVQ data+8(FP), SI
	LOAD_POINTERS(SI)
	MOVQ constants+24(FP), DI
	LEAQ 31(SP), R12
	ANDQ $-32, R12
	XORQ SI, SI

	VMOVDQU  0(R13), Y0
	VMOVDQU  32(R13), Y1
	VMOVDQU  64(R13), Y2
	VMOVDQU  96(R13), Y3
	VPCMPEQD Y4, Y4, Y4

block:
	TRANSPOSE(0); STORE_WORDS(0)
	TRANSPOSE(4); STORE_WORDS(4)
	TRANSPOSE(8); STORE_WORDS(8)
	TRANSPOSE(12); STORE_WORDS(12)

	FOUR(STEP_F, 0, 0, 1, 2, 3, 7, 12, 17, 22)
	FOUR(STEP_F, 4, 4, 5, 6, 7, 7, 12, 17, 22)
	FOUR(STEP_F, 8, 8, 9, 10, 11, 7, 12, 17, 22)
	FOUR(STEP_F, 12, 12, 13, 14, 15, 7, 12, 17, 22)

	FOUR(STEP_G, 16, 1, 6, 11, 0, 5, 9, 14, 20)
	FOUR(STEP_G, 20, 5, 10, 15, 4, 5, 9, 14, 20)
	FOUR(STEP_G, 24, 9, 14, 3, 8, 5, 9, 14, 20)
	FOUR(STEP_G, 28, 13, 2, 7, 12, 5, 9, 14, 20)

	FOUR(STEP_H, 32, 5, 8, 11, 14, 4, 11, 16, 23)
	FOUR(STEP_H, 36, 1, 4, 7, 10, 4, 11, 16, 23)
	FOUR(STEP_H, 40, 13, 0, 3, 6, 4, 11, 16, 23)
	FOUR(STEP_H, 44, 9, 12, 15, 2, 4, 11, 16, 23)

	FOUR(STEP_I, 48, 0, 7, 14, 5, 6, 10, 15, 21)
	FOUR(STEP_I, 52, 12, 3, 10, 1, 6, 10, 15, 21)
	FOUR(STEP_I, 56, 8, 15, 6, 13, 6, 10, 15, 21)
	FOUR(STEP_I, 60, 4, 11, 2, 9, 6, 10, 15, 21)

	ACCUMULATE(0, Y0)
	ACCUMULATE(1, Y1)
	ACCUMULATE(2, Y2)
	ACCUMULATE(3, Y3)

	ADDQ $64, SI
	CMPQ SI, n+16(FP)
	JB   block

	VZEROUPPER
	RET
