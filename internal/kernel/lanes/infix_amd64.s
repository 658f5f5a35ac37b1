//go:build !purego

#include "textflag.h"

// func markInfixAVX2(starts *uint64, words int, text, infix *byte, n int)
//
// Y0 and Y1 have a byte for each of 64 positions. It stays set while the text there goes on like the infix.
TEXT ·markInfixAVX2(SB), NOSPLIT, $0-40
	MOVQ starts+0(FP), DI
	MOVQ words+8(FP), CX
	MOVQ text+16(FP), SI
	MOVQ infix+24(FP), R8
	MOVQ n+32(FP), R9

word:
	VPCMPEQB Y0, Y0, Y0
	VMOVDQU  Y0, Y1
	XORL     DX, DX

compare:
	VPBROADCASTB (R8)(DX*1), Y2
	VPCMPEQB     (SI)(DX*1), Y2, Y3
	VPCMPEQB     32(SI)(DX*1), Y2, Y4
	VPAND        Y3, Y0, Y0
	VPAND        Y4, Y1, Y1
	INCQ         DX
	CMPQ         DX, R9
	JLT          compare
	VPMOVMSKB    Y0, AX
	VPMOVMSKB    Y1, BX
	MOVL         AX, (DI)
	MOVL         BX, 4(DI)
	ADDQ         $64, SI
	ADDQ         $8, DI
	DECQ         CX
	JNZ          word
	VZEROUPPER
	RET
