//go:build !purego

#include "textflag.h"

// Each function takes 16 steps of four lanes. SI and DX point to the operands, and DI to the destination.

#define EIGHT(STEP, I) STEP(I); STEP(I+1); STEP(I+2); STEP(I+3); STEP(I+4); STEP(I+5); STEP(I+6); STEP(I+7)
#define ALL(STEP) EIGHT(STEP, 0); EIGHT(STEP, 8)

#define A(I) ((I)*32)(SI)
#define B(I) ((I)*32)(DX)
#define DST(I) ((I)*32)(DI)

// MARKING runs steps that end in COLLECT, which moves the signs of the lanes of Y0 to their place in BX.
#define MARKING(STEP) XORL BX, BX; ALL(STEP); VZEROUPPER
#define COLLECT(I) VMOVMSKPD Y0, AX; SHLQ $((I)*4), AX; ORQ AX, BX

// SPREAD puts the constant in AX into all lanes of a register, whose lower half is X.
#define SPREAD(X, Y) VMOVQ AX, X; VPBROADCASTQ X, Y

#define LESS(I) VMOVDQU B(I), Y0; VPCMPGTQ A(I), Y0, Y0; COLLECT(I)
#define EQUAL(I) VMOVDQU B(I), Y0; VPCMPEQQ A(I), Y0, Y0; COLLECT(I)

// 17 is "less", and 0 is "equal". Both are false for NaN.
#define LESSFLOAT(I) VMOVUPD A(I), Y0; VCMPPD $17, B(I), Y0, Y0; COLLECT(I)
#define EQUALFLOAT(I) VMOVUPD A(I), Y0; VCMPPD $0, B(I), Y0, Y0; COLLECT(I)

// func lessIntsAVX2(a, b *[width]int64) uint64
TEXT ·lessIntsAVX2(SB), NOSPLIT, $0-24
	MOVQ a+0(FP), SI
	MOVQ b+8(FP), DX
	MARKING(LESS)
	MOVQ BX, ret+16(FP)
	RET

// func equalIntsAVX2(a, b *[width]int64) uint64
TEXT ·equalIntsAVX2(SB), NOSPLIT, $0-24
	MOVQ a+0(FP), SI
	MOVQ b+8(FP), DX
	MARKING(EQUAL)
	MOVQ BX, ret+16(FP)
	RET

// func lessFloatsAVX2(a, b *[width]float64) uint64
TEXT ·lessFloatsAVX2(SB), NOSPLIT, $0-24
	MOVQ a+0(FP), SI
	MOVQ b+8(FP), DX
	MARKING(LESSFLOAT)
	MOVQ BX, ret+16(FP)
	RET

// func equalFloatsAVX2(a, b *[width]float64) uint64
TEXT ·equalFloatsAVX2(SB), NOSPLIT, $0-24
	MOVQ a+0(FP), SI
	MOVQ b+8(FP), DX
	MARKING(EQUALFLOAT)
	MOVQ BX, ret+16(FP)
	RET

#define OUTSIDE(I) VMOVDQU A(I), Y1; VPCMPGTQ Y1, Y2, Y0; VPCMPGTQ Y3, Y1, Y1; VPOR Y1, Y0, Y0; COLLECT(I)

// func outsideAVX2(a *[width]int64, least, most int64) uint64
TEXT ·outsideAVX2(SB), NOSPLIT, $0-32
	MOVQ a+0(FP), SI
	VPBROADCASTQ least+8(FP), Y2
	VPBROADCASTQ most+16(FP), Y3
	MARKING(OUTSIDE)
	MOVQ BX, ret+24(FP)
	RET

#define NOTFINITE(I) VPAND A(I), Y2, Y0; VPCMPEQQ Y2, Y0, Y0; COLLECT(I)

// func notFiniteAVX2(a *[width]float64) uint64
TEXT ·notFiniteAVX2(SB), NOSPLIT, $0-16
	MOVQ a+0(FP), SI
	MOVQ $0x7FF0000000000000, AX
	SPREAD(X2, Y2)
	MARKING(NOTFINITE)
	MOVQ BX, ret+8(FP)
	RET

// The signs show an overflow, as in addInts and subtractInts.
#define ADD(I) \
	VMOVDQU A(I), Y0; VMOVDQU B(I), Y1; VPADDQ Y1, Y0, Y2; VMOVDQU Y2, DST(I); \
	VPXOR   Y2, Y0, Y0; VPXOR Y2, Y1, Y1; VPAND Y1, Y0, Y0; COLLECT(I)
#define SUBTRACT(I) \
	VMOVDQU A(I), Y0; VMOVDQU B(I), Y1; VPSUBQ Y1, Y0, Y2; VMOVDQU Y2, DST(I); \
	VPXOR   Y0, Y1, Y1; VPXOR Y2, Y0, Y0; VPAND Y1, Y0, Y0; COLLECT(I)

// func addIntsAVX2(dst, a, b *[width]int64) uint64
TEXT ·addIntsAVX2(SB), NOSPLIT, $0-32
	MOVQ dst+0(FP), DI
	MOVQ a+8(FP), SI
	MOVQ b+16(FP), DX
	MARKING(ADD)
	MOVQ BX, ret+24(FP)
	RET

// func subtractIntsAVX2(dst, a, b *[width]int64) uint64
TEXT ·subtractIntsAVX2(SB), NOSPLIT, $0-32
	MOVQ dst+0(FP), DI
	MOVQ a+8(FP), SI
	MOVQ b+16(FP), DX
	MARKING(SUBTRACT)
	MOVQ BX, ret+24(FP)
	RET

#define MAGNITUDE(I) VPCMPGTQ A(I), Y2, Y0; VPXOR A(I), Y0, Y0; VPOR Y0, Y1, Y1

// func magnitudesAVX2(a *[width]int64) uint64
TEXT ·magnitudesAVX2(SB), NOSPLIT, $0-16
	MOVQ a+0(FP), SI
	VPXOR Y1, Y1, Y1
	VPXOR Y2, Y2, Y2
	ALL(MAGNITUDE)
	VEXTRACTI128 $1, Y1, X0
	VPOR X0, X1, X0
	VMOVQ X0, AX
	VPEXTRQ $1, X0, BX
	ORQ AX, BX
	VZEROUPPER
	MOVQ BX, ret+8(FP)
	RET

// The low half of a product is made of three products of 32 bits.
#define MULTIPLY(I) \
	VMOVDQU  A(I), Y0; VMOVDQU B(I), Y1; VPSRLQ $32, Y0, Y2; VPSRLQ $32, Y1, Y3; \
	VPMULUDQ Y1, Y2, Y2; VPMULUDQ Y0, Y3, Y3; VPMULUDQ Y1, Y0, Y0; \
	VPADDQ   Y3, Y2, Y2; VPSLLQ $32, Y2, Y2; VPADDQ Y2, Y0, Y0; VMOVDQU Y0, DST(I)

// func multiplyLowAVX2(dst, a, b *[width]int64)
TEXT ·multiplyLowAVX2(SB), NOSPLIT, $0-24
	MOVQ dst+0(FP), DI
	MOVQ a+8(FP), SI
	MOVQ b+16(FP), DX
	ALL(MULTIPLY)
	VZEROUPPER
	RET

#define FLOATS(OPERATION, I) VMOVUPD A(I), Y0; OPERATION B(I), Y0, Y0; VMOVUPD Y0, DST(I)
#define ADDFLOAT(I) FLOATS(VADDPD, I)
#define SUBFLOAT(I) FLOATS(VSUBPD, I)
#define MULFLOAT(I) FLOATS(VMULPD, I)
#define DIVFLOAT(I) FLOATS(VDIVPD, I)

// func addFloatsAVX2(dst, a, b *[width]float64)
TEXT ·addFloatsAVX2(SB), NOSPLIT, $0-24
	MOVQ dst+0(FP), DI
	MOVQ a+8(FP), SI
	MOVQ b+16(FP), DX
	ALL(ADDFLOAT)
	VZEROUPPER
	RET

// func subtractFloatsAVX2(dst, a, b *[width]float64)
TEXT ·subtractFloatsAVX2(SB), NOSPLIT, $0-24
	MOVQ dst+0(FP), DI
	MOVQ a+8(FP), SI
	MOVQ b+16(FP), DX
	ALL(SUBFLOAT)
	VZEROUPPER
	RET

// func multiplyFloatsAVX2(dst, a, b *[width]float64)
TEXT ·multiplyFloatsAVX2(SB), NOSPLIT, $0-24
	MOVQ dst+0(FP), DI
	MOVQ a+8(FP), SI
	MOVQ b+16(FP), DX
	ALL(MULFLOAT)
	VZEROUPPER
	RET

// func divideFloatsAVX2(dst, a, b *[width]float64)
TEXT ·divideFloatsAVX2(SB), NOSPLIT, $0-24
	MOVQ dst+0(FP), DI
	MOVQ a+8(FP), SI
	MOVQ b+16(FP), DX
	ALL(DIVFLOAT)
	VZEROUPPER
	RET

// The shifts move the bit for each of the last four lanes to its sign. Each step then moves up the four before them.
DATA shifts<>+0(SB)/8, $3
DATA shifts<>+8(SB)/8, $2
DATA shifts<>+16(SB)/8, $1
DATA shifts<>+24(SB)/8, $0
GLOBL shifts<>(SB), RODATA|NOPTR, $32

#define BLEND(I) VMOVUPD DST(15-(I)), Y0; VBLENDVPD Y2, A(15-(I)), Y0, Y0; VMOVUPD Y0, DST(15-(I)); VPSLLQ $4, Y2, Y2

// func blendAVX2(dst, from *[width]int64, some uint64)
TEXT ·blendAVX2(SB), NOSPLIT, $0-24
	MOVQ dst+0(FP), DI
	MOVQ from+8(FP), SI
	VPBROADCASTQ some+16(FP), Y2
	VPSLLVQ shifts<>(SB), Y2, Y2
	ALL(BLEND)
	VZEROUPPER
	RET

#define WIDEN(I) VPMOVSXDQ ((I)*16)(SI), Y0; VMOVDQU Y0, DST(I)

// func widenAVX2(dst *[width]int64, from *[width]int32)
TEXT ·widenAVX2(SB), NOSPLIT, $0-16
	MOVQ dst+0(FP), DI
	MOVQ from+8(FP), SI
	ALL(WIDEN)
	VZEROUPPER
	RET

// The last bit of the double 1.5 * 2^52 is worth 1. So adding an integer to its bits adds that to its value.
#define TOFLOAT(I) VPADDQ A(I), Y2, Y0; VSUBPD Y2, Y0, Y0; VMOVUPD Y0, DST(I)

// func smallToFloatsAVX2(dst *[width]float64, from *[width]int64)
TEXT ·smallToFloatsAVX2(SB), NOSPLIT, $0-16
	MOVQ dst+0(FP), DI
	MOVQ from+8(FP), SI
	MOVQ $0x4338000000000000, AX
	SPREAD(X2, Y2)
	ALL(TOFLOAT)
	VZEROUPPER
	RET

// Y2 gets the low halves and Y0 the high ones, both in the order 0, 2, 1, 3. Y4 collects where they disagree.
#define NARROW(I) \
	VMOVDQU  A(2*(I)), Y0; VMOVDQU A(2*(I)+1), Y1; VPUNPCKLQDQ Y1, Y0, Y2; VPUNPCKHQDQ Y1, Y0, Y0; \
	VPCMPGTQ Y2, Y3, Y1; VPXOR Y1, Y0, Y0; VPOR Y0, Y4, Y4; VPERMQ $0xD8, Y2, Y2; VMOVDQU Y2, DST(I)

// func narrowAVX2(dst *[width]int64, from *[width]decimal128.Num) bool
TEXT ·narrowAVX2(SB), NOSPLIT, $0-17
	MOVQ dst+0(FP), DI
	MOVQ from+8(FP), SI
	VPXOR Y3, Y3, Y3
	VPXOR Y4, Y4, Y4
	ALL(NARROW)
	VPTEST Y4, Y4
	SETEQ ret+16(FP)
	VZEROUPPER
	RET
