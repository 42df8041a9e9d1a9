//go:build !purego

#include "textflag.h"
#include "message_amd64.h"

// MD5 (RFC 1321) of eight lanes. A step waits for b, the result of the previous one, so it uses b
// as late as it can. DI points to the constants, and Y4 has all bits set. STEP_F to STEP_I leave the
// value of their function in Y8.

#define ADD_INPUT(a, step, word) \
	VPBROADCASTD (4*(step))(DI), Y8;    \
	VPADDD       WORD_AT(word), Y8, Y8; \
	VPADDD       Y8, a, a

// FINISH computes a = b + ((a + Y8) <<< shift).
#define FINISH(a, b, shift) \
	VPADDD Y8, a, a;       \
	ROTATE_LEFT(shift, a); \
	VPADDD b, a, a

// FOUR performs four steps, with their message words and their rotations.
#define FOUR(MIX, step, w0, w1, w2, w3, s0, s1, s2, s3) \
	ADD_INPUT(Y0, (step)+0, w0); MIX(Y0, Y1, Y2, Y3); FINISH(Y0, Y1, s0); \
	ADD_INPUT(Y3, (step)+1, w1); MIX(Y3, Y0, Y1, Y2); FINISH(Y3, Y0, s1); \
	ADD_INPUT(Y2, (step)+2, w2); MIX(Y2, Y3, Y0, Y1); FINISH(Y2, Y3, s2); \
	ADD_INPUT(Y1, (step)+3, w3); MIX(Y1, Y2, Y3, Y0); FINISH(Y1, Y2, s3)

#define ROTATE_LEFT(n, x) \
	VPSLLD $(n), x, Y8;     \
	VPSRLD $(32-(n)), x, x; \
	VPOR   Y8, x, x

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

// func md5AVX2(state *vectors, data *[Lanes]*byte, n int, constants *[64]uint32)
TEXT ·md5AVX2(SB), 0, $544-32
	MOVQ state+0(FP), R13
	MOVQ data+8(FP), SI
	MOVQ n+16(FP), R15
	MOVQ constants+24(FP), DI

#include "md5_amd64.h"

#undef ROTATE_LEFT
#undef STEP_F
#undef STEP_G
#undef STEP_H
#undef STEP_I

#define ROTATE_LEFT(n, x) VPROLD $(n), x, x

// LOOKUP applies a truth table, whose index has the bits of d, c and b, from high to low.
#define LOOKUP(table, b, c, d) \
	VMOVDQA    d, Y8; \
	VPTERNLOGD $(table), b, c, Y8

#define STEP_F(a, b, c, d) LOOKUP(0xd8, b, c, d)
#define STEP_G(a, b, c, d) LOOKUP(0xac, b, c, d)
#define STEP_H(a, b, c, d) LOOKUP(0x96, b, c, d)
#define STEP_I(a, b, c, d) LOOKUP(0x63, b, c, d)

// func md5AVX512(state *vectors, data *[Lanes]*byte, n int, constants *[64]uint32)
TEXT ·md5AVX512(SB), 0, $544-32
	MOVQ state+0(FP), R13
	MOVQ data+8(FP), SI
	MOVQ n+16(FP), R15
	MOVQ constants+24(FP), DI

#include "md5_amd64.h"
