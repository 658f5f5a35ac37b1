//go:build !purego

#include "textflag.h"

// EIGHT takes the lowest byte of AX, whose first bit has the position in the lanes of Y0. It always stores eight
// positions, so that no branch depends on the bits. The next byte overwrites the excess.
#define EIGHT \
	MOVBLZX   AX, BX; \
	SHRQ      $8, AX; \
	VPMOVZXBQ (R8)(BX*8), Y1; \
	VPMOVZXBQ 4(R8)(BX*8), Y2; \
	VPADDQ    Y0, Y1, Y1; \
	VPADDQ    Y0, Y2, Y2; \
	VMOVDQU   Y1, (DI); \
	VMOVDQU   Y2, 32(DI); \
	POPCNTL   BX, BX; \
	LEAQ      (DI)(BX*8), DI; \
	VPADDQ    Y3, Y0, Y0

// func positionsAVX2(dst *int64, words *uint64, n int, first int64, table *[256][8]uint8)
TEXT ·positionsAVX2(SB), NOSPLIT, $0-40
	MOVQ         dst+0(FP), DI
	MOVQ         words+8(FP), SI
	MOVQ         n+16(FP), CX
	MOVQ         first+24(FP), AX
	MOVQ         table+32(FP), R8
	VMOVQ        AX, X0
	VPBROADCASTQ X0, Y0
	MOVQ         $8, AX
	VMOVQ        AX, X3
	VPBROADCASTQ X3, Y3     // the bits of a byte
	VPSLLQ       $3, Y3, Y4 // and of a word

word:
	MOVQ  (SI), AX
	TESTQ AX, AX
	JZ    empty
	EIGHT
	EIGHT
	EIGHT
	EIGHT
	EIGHT
	EIGHT
	EIGHT
	EIGHT
	JMP   next

empty:
	VPADDQ Y4, Y0, Y0

next:
	ADDQ $8, SI
	DECQ CX
	JNZ  word
	VZEROUPPER
	RET
