//go:build !purego

#include "textflag.h"

// MARK compares the 64 numbers at SI with those at DI, and leaves a bit for each in AX. A step shifts in the signs of
// one vector from above.
#define MARK(COMPARE, SIGNS, LANES) \
	MOVL $(64/LANES), CX; \
	XORL AX, AX; \
next: \
	VMOVDQU (SI), Y0; \
	COMPARE; \
	SIGNS   Y0, DX; \
	ORQ     DX, AX; \
	RORQ    $LANES, AX; \
	ADDQ    $32, SI; \
	ADDQ    $32, DI; \
	DECL    CX; \
	JNZ     next; \
	VZEROUPPER

#define INT64 VPCMPGTQ (DI), Y0, Y0
#define INT32 VPCMPGTD (DI), Y0, Y0

// 22 is "not less or equal, unordered, quiet": true for NaN.
#define FLOAT64 VCMPPD $22, (DI), Y0, Y0
#define FLOAT32 VCMPPS $22, (DI), Y0, Y0

// func unorderedInt64(least, greatest *int64) uint64
TEXT ·unorderedInt64(SB), NOSPLIT, $0-24
	MOVQ least+0(FP), SI
	MOVQ greatest+8(FP), DI
	MARK(INT64, VMOVMSKPD, 4)
	MOVQ AX, ret+16(FP)
	RET

// func unorderedInt32(least, greatest *int32) uint64
TEXT ·unorderedInt32(SB), NOSPLIT, $0-24
	MOVQ least+0(FP), SI
	MOVQ greatest+8(FP), DI
	MARK(INT32, VMOVMSKPS, 8)
	MOVQ AX, ret+16(FP)
	RET

// func unorderedFloat64(least, greatest *float64) uint64
TEXT ·unorderedFloat64(SB), NOSPLIT, $0-24
	MOVQ least+0(FP), SI
	MOVQ greatest+8(FP), DI
	MARK(FLOAT64, VMOVMSKPD, 4)
	MOVQ AX, ret+16(FP)
	RET

// func unorderedFloat32(least, greatest *float32) uint64
TEXT ·unorderedFloat32(SB), NOSPLIT, $0-24
	MOVQ least+0(FP), SI
	MOVQ greatest+8(FP), DI
	MARK(FLOAT32, VMOVMSKPS, 8)
	MOVQ AX, ret+16(FP)
	RET

// func packIndexes(codes *[64]uint16, indexes *[64]int32, first, last int32) (valid bool)
TEXT ·packIndexes(SB), NOSPLIT, $0-25
	MOVQ         codes+0(FP), DI
	MOVQ         indexes+8(FP), SI
	MOVL         first+16(FP), AX
	VMOVD        AX, X2
	VPBROADCASTW X2, Y2
	MOVL         last+20(FP), AX
	VMOVD        AX, X3
	VPBROADCASTD X3, Y3
	VMOVDQA      Y3, Y4 // the greatest of last and the indexes, without signs
	XORL         CX, CX

next:
	VMOVDQU   (SI)(CX*4), Y0
	VMOVDQU   32(SI)(CX*4), Y1
	VPMAXUD   Y0, Y4, Y4
	VPMAXUD   Y1, Y4, Y4
	VPACKUSDW Y1, Y0, Y0
	VPERMQ    $0xd8, Y0, Y0 // packing has interleaved the halves of both vectors
	VPADDW    Y2, Y0, Y0
	VMOVDQU   Y0, (DI)(CX*2)
	ADDL      $16, CX
	CMPL      CX, $64
	JLT       next
	VPXOR     Y3, Y4, Y4
	VPTEST    Y4, Y4
	SETEQ     valid+24(FP)
	VZEROUPPER
	RET

// func prefixedKeys(dst []int64, offsets *int32, data []byte, prefix *uint64, skip int) int
TEXT ·prefixedKeys(SB), NOSPLIT, $0-80
	MOVQ    dst_base+0(FP), DI
	MOVQ    dst_len+8(FP), R8
	MOVQ    offsets+24(FP), BX
	MOVQ    data_base+32(FP), SI
	MOVQ    data_len+40(FP), R9
	SUBQ    $40, R9              // the last offset with room for the longest prefix and a key
	MOVQ    prefix+56(FP), AX
	VMOVDQU (AX), Y1
	MOVQ    skip+64(FP), R10
	LEAQ    (SI)(R10*1), R11
	MOVQ    $-1, R12
	BZHIQ   R10, R12, R12        // a bit for each byte of the prefix
	XORL    CX, CX

	PCALIGN $32

next:
	MOVL      (BX)(CX*4), AX
	MOVL      4(BX)(CX*4), DX
	CMPQ      AX, R9
	JGT       done
	SUBQ      AX, DX
	SUBQ      R10, DX            // the bytes after the prefix
	JLT       done
	VPCMPEQB  (SI)(AX*1), Y1, Y0
	VPMOVMSKB Y0, R13
	ANDNL     R12, R13, R13
	JNZ       done
	MOVL      $64, R13
	SHLQ      $3, DX
	CMPQ      DX, R13
	CMOVQGT   R13, DX
	BZHIQ     DX, (R11)(AX*1), AX
	XORQ      $0x80, AX
	BSWAPQ    AX
	MOVQ      AX, (DI)(CX*8)
	INCQ      CX
	CMPQ      CX, R8
	JLT       next

done:
	MOVQ CX, ret+72(FP)
	VZEROUPPER
	RET
