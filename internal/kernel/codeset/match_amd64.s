//go:build !purego

#include "go_asm.h"
#include "textflag.h"

#define SPLAT(WORD, X, Y) MOVQ $WORD, AX; VMOVQ AX, X; VPBROADCASTQ X, Y

// The loads put 16 codes into Y, and move SI past them. Packing interleaves the halves of two vectors, and VPERMQ
// restores the order.
#define LOAD16(Y) VMOVDQU (SI), Y; ADDQ $32, SI
#define LOAD32(Y) VMOVDQU (SI), Y; VPACKUSDW 32(SI), Y, Y; VPERMQ $0xd8, Y, Y; ADDQ $64, SI

// BLOCK adds to Y7 the byte code/8 of the set, for those of 32 codes that belong to the block at BX. Y2 and Y3 hold
// code/8. After the XOR, that is below 16 for the codes of this block. The others get the highest bit, for which the
// shuffle gives zero.
#define BLOCK \
	VPBROADCASTW   block_first(BX), Y4; \
	VPXOR          Y4, Y2, Y5; \
	VPXOR          Y4, Y3, Y6; \
	VPACKUSWB      Y6, Y5, Y5; \
	VPADDUSB       Y10, Y5, Y5; \
	VBROADCASTI128 (BX), Y4; \
	VPSHUFB        Y5, Y4, Y4; \
	VPOR           Y4, Y7, Y7

// STORE tests bit code%8 of the bytes in Y7, and stores the 32 results at DI. A shuffle fetches the mask of that bit.
#define STORE \
	VPAND     Y8, Y0, Y0; \
	VPAND     Y8, Y1, Y1; \
	VPACKUSWB Y1, Y0, Y0; \
	VPSHUFB   Y0, Y9, Y0; \
	VPAND     Y0, Y7, Y7; \
	VPCMPEQB  Y0, Y7, Y7; \
	VPERMQ    $0xd8, Y7, Y7; \
	VPMOVMSKB Y7, AX; \
	MOVL      AX, (DI); \
	ADDQ      $4, DI

// MATCH makes CX words at DI from the codes at SI and the R9 blocks at R8, and returns. A step looks up 32 codes.
#define MATCH(LOAD) \
	ADDQ CX, CX; \
	SPLAT(0x0007000700070007, X8, Y8); \
	SPLAT(0x8040201008040201, X9, Y9); \
	SPLAT(0x7070707070707070, X10, Y10); \
step: \
	LOAD(Y0); \
	LOAD(Y1); \
	VPSRLW $3, Y0, Y2; \
	VPSRLW $3, Y1, Y3; \
	VPXOR  Y7, Y7, Y7; \
	MOVQ   R8, BX; \
	MOVQ   R9, DX; \
block: \
	BLOCK; \
	ADDQ $block__size, BX; \
	DECQ DX; \
	JNZ  block; \
	STORE; \
	DECQ CX; \
	JNZ  step; \
	VZEROUPPER; \
	RET

// func match16(dst *uint64, codes *uint16, words int, blocks *block, n int)
TEXT ·match16(SB), NOSPLIT, $0-40
	MOVQ dst+0(FP), DI
	MOVQ codes+8(FP), SI
	MOVQ words+16(FP), CX
	MOVQ blocks+24(FP), R8
	MOVQ n+32(FP), R9
	MATCH(LOAD16)

// func match32(dst *uint64, codes *uint32, words int, blocks *block, n int)
TEXT ·match32(SB), NOSPLIT, $0-40
	MOVQ dst+0(FP), DI
	MOVQ codes+8(FP), SI
	MOVQ words+16(FP), CX
	MOVQ blocks+24(FP), R8
	MOVQ n+32(FP), R9
	MATCH(LOAD32)
