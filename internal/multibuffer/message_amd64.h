// All kernels keep the data pointers of the lanes in AX, BX, CX, DX and R8 to R11, the offset in SI,
// its end in R15, and the message in a 32-byte aligned area at R12, with one vector per word. The
// AVX-512 kernels use its rotations and truth tables, but not its wider registers.

#define LOAD_POINTERS(from) \
	MOVQ 0(from), AX;   \
	MOVQ 8(from), BX;   \
	MOVQ 16(from), CX;  \
	MOVQ 24(from), DX;  \
	MOVQ 32(from), R8;  \
	MOVQ 40(from), R9;  \
	MOVQ 48(from), R10; \
	MOVQ 56(from), R11

#define WORD_AT(i) (32*(i))(R12)

// TRANSPOSE loads the four words from word i on of all lanes into Y8 to Y11. It clobbers Y12 to Y15.
#define TRANSPOSE(i) \
	VMOVDQU     (4*(i))(AX)(SI*1), X8;             \
	VMOVDQU     (4*(i))(BX)(SI*1), X9;             \
	VMOVDQU     (4*(i))(CX)(SI*1), X10;            \
	VMOVDQU     (4*(i))(DX)(SI*1), X11;            \
	VINSERTI128 $1, (4*(i))(R8)(SI*1), Y8, Y8;     \
	VINSERTI128 $1, (4*(i))(R9)(SI*1), Y9, Y9;     \
	VINSERTI128 $1, (4*(i))(R10)(SI*1), Y10, Y10;  \
	VINSERTI128 $1, (4*(i))(R11)(SI*1), Y11, Y11;  \
	VPUNPCKLDQ  Y9, Y8, Y12;                       \
	VPUNPCKHDQ  Y9, Y8, Y13;                       \
	VPUNPCKLDQ  Y11, Y10, Y14;                     \
	VPUNPCKHDQ  Y11, Y10, Y15;                     \
	VPUNPCKLQDQ Y14, Y12, Y8;                      \
	VPUNPCKHQDQ Y14, Y12, Y9;                      \
	VPUNPCKLQDQ Y15, Y13, Y10;                     \
	VPUNPCKHQDQ Y15, Y13, Y11

#define STORE_WORDS(i) \
	VMOVDQA Y8, WORD_AT(i);      \
	VMOVDQA Y9, WORD_AT((i)+1);  \
	VMOVDQA Y10, WORD_AT((i)+2); \
	VMOVDQA Y11, WORD_AT((i)+3)

// ACCUMULATE adds word i of the state at R13 to a register, and stores the sum in both.
#define ACCUMULATE(i, reg) \
	VPADDD  (32*(i))(R13), reg, reg; \
	VMOVDQU reg, (32*(i))(R13)
