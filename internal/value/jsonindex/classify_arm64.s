//go:build !purego

#include "go_asm.h"
#include "textflag.h"

#define QUOTE        V16.B16
#define BACKSLASH    V17.B16
#define LAST_CONTROL V18.B16
#define SPACE        V19.B16
#define COLON        V20.B16
#define COMMA        V21.B16
#define OPEN         V22.B16
#define CLOSE        V23.B16
#define ZERO         V24.B16
#define MINUS        V25.B16
#define POINT        V26.B16
#define NINE         V27.B16
#define ODD_BITS     V28.B16
#define ODD_PAIRS    V29.B16

// STORE turns the results of comparisons in V4 to V7 into a field of the block at R0. NEON has no instruction that
// gathers one bit of each byte. But lane i of the four registers stands for the bytes 4i to 4i+3, and all bits of a
// result are equal. So bit k of a lane is selected from register k%4. Both halves of the lane then have the four
// results, and the middle of two lanes has eight. The idea of the interleaved load is from Geoff Langdale, "Fitting my
// head through the ARM holes", and that of taking the middle from aqrit's comment on it.
#define STORE(FIELD) \
	VBIT  ODD_BITS, V5.B16, V4.B16; \
	VBIT  ODD_BITS, V7.B16, V6.B16; \
	VBIT  ODD_PAIRS, V6.B16, V4.B16; \
	VUSHR $4, V4.H8, V7.H8; \
	VUZP1 V7.B16, V7.B16, V7.B16; \
	FMOVD F7, FIELD(R0)

// EACH applies an instruction to a constant and each of V0 to V3.
#define EACH(OP, C, A, B, D, E) \
	OP C, V0.B16, A.B16; \
	OP C, V1.B16, B.B16; \
	OP C, V2.B16, D.B16; \
	OP C, V3.B16, E.B16

// EQUAL marks the bytes of V0 to V3 that equal a constant.
#define EQUAL(C, FIELD) \
	EACH(VCMEQ, C, V4, V5, V6, V7); \
	STORE(FIELD)

// AT_MOST marks the bytes of V0 to V3 that don't exceed a constant.
#define AT_MOST(C, FIELD) \
	EACH(VUMIN, C, V4, V5, V6, V7); \
	VCMEQ V0.B16, V4.B16, V4.B16; \
	VCMEQ V1.B16, V5.B16, V5.B16; \
	VCMEQ V2.B16, V6.B16, V6.B16; \
	VCMEQ V3.B16, V7.B16, V7.B16; \
	STORE(FIELD)

// func classifyVectors(dst []block, text []byte, wanted classes) (ascii bool)
TEXT ·classifyVectors(SB), NOSPLIT, $0-57
	MOVD  dst_base+0(FP), R0
	MOVD  dst_len+8(FP), R1
	MOVD  text_base+24(FP), R2
	MOVBU wanted+48(FP), R3
	VMOVI $0x22, QUOTE
	VMOVI $0x5c, BACKSLASH
	VMOVI $0x1f, LAST_CONTROL
	VMOVI $0x20, SPACE
	VMOVI $0x3a, COLON
	VMOVI $0x2c, COMMA
	VMOVI $0x7b, OPEN
	VMOVI $0x7d, CLOSE
	VMOVI $0x30, ZERO
	VMOVI $0x2d, MINUS
	VMOVI $0x2e, POINT
	VMOVI $9, NINE
	VMOVI $0xaa, ODD_BITS
	VMOVI $0xcc, ODD_PAIRS
	VMOVI $0, V8.B16 // the bits of all bytes
	CBZ   R1, done

loop:
	PRFM   const_prefetchBytes(R2), PLDL2KEEP
	VLD4.P 64(R2), [V0.B16, V1.B16, V2.B16, V3.B16]
	VORR   V0.B16, V1.B16, V4.B16
	VORR   V2.B16, V3.B16, V5.B16
	VORR   V4.B16, V8.B16, V8.B16
	VORR   V5.B16, V8.B16, V8.B16
	EQUAL(QUOTE, block_quote)
	EQUAL(BACKSLASH, block_backslash)
	AT_MOST(LAST_CONTROL, block_control)
	CMP    $const_stringClasses, R3
	BEQ    next
	EQUAL(SPACE, block_space)
	EQUAL(COLON, block_colon)
	EQUAL(COMMA, block_comma)
	EQUAL(OPEN, block_open)
	EQUAL(CLOSE, block_close)
	EQUAL(ZERO, block_zero)
	EQUAL(MINUS, block_minus)
	EQUAL(POINT, block_point)
	EACH(VSUB, ZERO, V0, V1, V2, V3)
	AT_MOST(NINE, block_digit)

next:
	ADD  $block__size, R0
	SUB  $1, R1
	CBNZ R1, loop

done:
	VMOV V8.D[0], R4
	VMOV V8.D[1], R5
	ORR  R5, R4
	TST  $0x8080808080808080, R4
	CSET EQ, R4
	MOVB R4, ascii+56(FP)
	RET
