//go:build !purego

#include "go_asm.h"
#include "textflag.h"

DATA  stops<>+0(SB)/3, $"\"\n\r"
GLOBL stops<>(SB), RODATA|NOPTR, $3

// func delimitersInVectors(dst []int, text []byte, from int, delimiter byte) (n, stop int)
TEXT ·delimitersInVectors(SB), NOSPLIT, $0-80
	MOVQ         dst_base+0(FP), DI
	MOVQ         dst_len+8(FP), R8
	MOVQ         text_base+24(FP), SI
	MOVQ         text_len+32(FP), R9
	MOVQ         from+48(FP), DX
	MOVBLZX      delimiter+56(FP), AX
	VMOVD        AX, X1
	VPBROADCASTB X1, Y1
	VPBROADCASTB stops<>+0(SB), Y2
	VPBROADCASTB stops<>+1(SB), Y3
	VPBROADCASTB stops<>+2(SB), Y4
	SUBQ         $const_Step, R8       // the greatest n at which a step has room
	SUBQ         $const_Step, R9       // the last position at which a step has text
	XORL         CX, CX                // n
	MOVQ         $-1, R10              // stop

step:
	CMPQ      CX, R8
	JGT       done
	CMPQ      DX, R9
	JGT       done
	VMOVDQU   (SI)(DX*1), Y0
	VPCMPEQB  Y0, Y1, Y5
	VPMOVMSKB Y5, AX         // the delimiters
	VPCMPEQB  Y0, Y2, Y5
	VPCMPEQB  Y0, Y3, Y6
	VPCMPEQB  Y0, Y4, Y7
	VPOR      Y5, Y6, Y6
	VPOR      Y6, Y7, Y7
	VPMOVMSKB Y7, BX         // the stops
	BLSMSKL   BX, R11        // the bytes up to the first stop, or all
	ANDL      R11, AX
	JZ        stored

store:
	TZCNTL AX, R11
	ADDQ   DX, R11
	MOVQ   R11, (DI)(CX*8)
	INCQ   CX
	BLSRL  AX, AX
	JNZ    store

stored:
	ADDQ   $const_Step, DX
	TESTL  BX, BX
	JZ     step
	TZCNTL BX, BX
	LEAQ   -const_Step(DX)(BX*1), R10

done:
	VZEROUPPER
	MOVQ CX, n+64(FP)
	MOVQ R10, stop+72(FP)
	RET
