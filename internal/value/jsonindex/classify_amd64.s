//go:build !purego

#include "go_asm.h"
#include "textflag.h"

// VECTOR defines a constant of 32 equal bytes.
#define VECTOR(NAME, C) \
	DATA  NAME+0(SB)/8, $(C*0x0101010101010101); \
	DATA  NAME+8(SB)/8, $(C*0x0101010101010101); \
	DATA  NAME+16(SB)/8, $(C*0x0101010101010101); \
	DATA  NAME+24(SB)/8, $(C*0x0101010101010101); \
	GLOBL NAME(SB), RODATA|NOPTR, $32

VECTOR(quote<>, 0x22)
VECTOR(backslash<>, 0x5c)
VECTOR(lastControl<>, 0x1f)
VECTOR(space<>, 0x20)
VECTOR(colon<>, 0x3a)
VECTOR(comma<>, 0x2c)
VECTOR(open<>, 0x7b)
VECTOR(close<>, 0x7d)
VECTOR(zero<>, 0x30)
VECTOR(minus<>, 0x2d)
VECTOR(point<>, 0x2e)
VECTOR(nine<>, 9)

// STORE turns the results of comparisons in Y2 and Y3 into a field of the block at DI.
#define STORE(FIELD) \
	VPMOVMSKB Y2, AX; \
	VPMOVMSKB Y3, BX; \
	MOVL      AX, FIELD(DI); \
	MOVL      BX, (FIELD+4)(DI)

// EQUAL marks the bytes of Y0 and Y1 that equal a constant.
#define EQUAL(C, FIELD) \
	VPCMPEQB C(SB), Y0, Y2; \
	VPCMPEQB C(SB), Y1, Y3; \
	STORE(FIELD)

// AT_MOST marks the bytes of Y0 and Y1 that don't exceed a constant.
#define AT_MOST(C, FIELD) \
	VPMINUB  C(SB), Y0, Y2; \
	VPMINUB  C(SB), Y1, Y3; \
	VPCMPEQB Y0, Y2, Y2; \
	VPCMPEQB Y1, Y3, Y3; \
	STORE(FIELD)

// func classifyVectors(dst []block, text []byte, wanted classes) (ascii bool)
TEXT ·classifyVectors(SB), NOSPLIT, $0-57
	MOVQ    dst_base+0(FP), DI
	MOVQ    dst_len+8(FP), CX
	MOVQ    text_base+24(FP), SI
	MOVBLZX wanted+48(FP), DX
	VPXOR   Y4, Y4, Y4 // the bits of all bytes
	TESTQ   CX, CX
	JZ      done

loop:
	PREFETCHT1 const_prefetchBytes(SI)

	VMOVDQU (SI), Y0
	VMOVDQU 32(SI), Y1
	VPOR    Y0, Y4, Y4
	VPOR    Y1, Y4, Y4
	EQUAL(quote<>, block_quote)
	EQUAL(backslash<>, block_backslash)
	AT_MOST(lastControl<>, block_control)
	CMPL    DX, $const_stringClasses
	JEQ     next
	EQUAL(space<>, block_space)
	EQUAL(colon<>, block_colon)
	EQUAL(comma<>, block_comma)
	EQUAL(open<>, block_open)
	EQUAL(close<>, block_close)
	EQUAL(zero<>, block_zero)
	EQUAL(minus<>, block_minus)
	EQUAL(point<>, block_point)
	VPSUBB  zero<>(SB), Y0, Y0
	VPSUBB  zero<>(SB), Y1, Y1
	AT_MOST(nine<>, block_digit)

next:
	ADDQ $const_blockBytes, SI
	ADDQ $block__size, DI
	DECQ CX
	JNZ  loop

done:
	VPMOVMSKB Y4, AX
	TESTL     AX, AX
	SETEQ     ascii+56(FP)
	VZEROUPPER
	RET
