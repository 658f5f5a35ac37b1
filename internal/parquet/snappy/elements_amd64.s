//go:build !purego

#include "go_asm.h"
#include "textflag.h"

// OFFSETBYTES sets R8 to the size of a copy's offset, given its tag in AX. It sets the zero flag for a literal.
#define OFFSETBYTES \
	ANDNL R13, AX, R8; \
	SHRXL R8, R14, R8; \
	TESTL $3, AX

// ELEMENT decodes a usual element. AX holds its tag, and SI points after the tag.
//
// R12 becomes the copy offset, DX the source, and BX the number of bytes after the tag: those of a literal, or 1, 2 or
// 4 of an offset. The next tag depends on this number, and everything else on the next tag. So it is computed, which is
// faster than a table lookup.
#define ELEMENT \
	MOVL    (SI), R12; \
	ANDL    tagTable_mask(R11)(AX*4), R12; \
	ADDL    tagTable_offset(R11)(AX*4), R12; \
	MOVL    tagTable_usual(R11)(AX*4), CX; \
	MOVQ    DI, DX; \
	SUBQ    R12, DX; \
	CMPQ    DX, R15; \
	JLT     done; \
	CMPL    CX, R12; \
	JHI     unusual; \
	LEAL    4(AX), BX; \
	SHRL    $2, BX; \
	OFFSETBYTES; \
	CMOVLNE R8, BX; \
	CMOVQEQ SI, DX; \
	MOVBLZX (SI)(BX*1), AX; \
	LEAQ    1(SI)(BX*1), SI; \
	VMOVDQU (DX), Y0; \
	VMOVDQU Y0, (DI); \
	ADDQ    CX, DI

// Looking for pairs pays while there are PAIRED bytes of src for each other element. Otherwise it pauses for PAUSE
// bytes.
#define PAIRED 24
#define PAUSE 8192

// func elements(dst, src []byte, tags *tagTable, d, s int) (dNext, sNext int)
//
// An element is a tag, followed by the bytes of a literal or by the offset of a copy. The kind of the next element is
// unpredictable, and a mispredicted branch costs more than an element. So literals and copies take the same path.
//
// Numbers are the exception: nearly each is a short literal and a copy. One load has both tags of such a pair, which
// halves the wait for the next tag. The function looks for pairs while few other elements come between them.
TEXT ·elements(SB), NOSPLIT, $16-88
	MOVQ dst_base+0(FP), DI
	MOVQ dst_len+8(FP), R9
	MOVQ src_base+24(FP), SI
	MOVQ src_len+32(FP), R10
	LEAQ -192(DI)(R9*1), R9   // the last position with room for three usual elements, and 96 bytes for another
	LEAQ -168(SI)(R10*1), R10 // the same in src: 69 bytes for another element and the next tag
	MOVQ DI, R15
	ADDQ d+56(FP), DI
	ADDQ s+64(FP), SI
	MOVQ tags+48(FP), R11
	MOVL $3, R13
	MOVL $4, R14
	MOVQ R10, limit-8(SP)

resume:
	LEAQ (-4*PAIRED)(SI), AX
	MOVQ AX, due-16(SP)      // where SI has to be by now
	MOVQ limit-8(SP), R10

	PCALIGN $32

pair:
	MOVBLZX (SI), AX
	CMPQ    SI, R10
	JGE     last
	CMPQ    DI, R9
	JGT     last
	TESTB   $0xe3, AX
	JNZ     single                            // no literal of up to eight bytes
	LEAL    (AX)(AX*1), BX
	SHRXQ   BX, 2(SI), BX
	MOVBLZX BX, CX                            // the second tag
	ANDL    $3, BX                            // the size of its offset, for the usual copies
	JPS     single                            // a literal, or an offset of four bytes
	SHRL    $2, AX                            // one less than the length of the literal
	MOVQ    1(SI), DX
	MOVQ    DX, (DI)
	ADDQ    $3, SI
	ADDQ    AX, SI
	LEAQ    1(DI)(AX*1), DI
	MOVL    (SI), R12
	ANDL    tagTable_mask(R11)(CX*4), R12
	ADDL    tagTable_offset(R11)(CX*4), R12
	MOVL    tagTable_usual(R11)(CX*4), R8
	MOVQ    DI, DX
	SUBQ    R12, DX
	CMPQ    DX, R15
	JLT     done
	CMPL    R8, R12
	JHI     second
	VMOVDQU (DX), Y0
	VMOVDQU Y0, (DI)
	ADDQ    BX, SI
	ADDQ    R8, DI
	JMP     pair

second:
	MOVL CX, AX
	JMP  unusual

last:
	INCQ SI
	JMP  done

single:
	INCQ    SI
	ADDQ    $PAIRED, due-16(SP)
	CMPQ    SI, due-16(SP)
	JLT     pause
	ELEMENT
	DECQ    SI
	JMP     pair

pause:
	MOVQ    $0, due-16(SP)
	LEAQ    PAUSE(SI), BX
	CMPQ    BX, R10
	CMOVQLT BX, R10
	JMP     next

paused:
	DECQ SI
	JMP  resume

tag:
	CMPQ    due-16(SP), $0
	JNE     pair
	MOVBLZX (SI), AX
	INCQ    SI

	PCALIGN $32

next:
	CMPQ SI, R10
	JGT  paused
	CMPQ DI, R9
	JGT  done
	ELEMENT
	ELEMENT
	ELEMENT
	ELEMENT
	JMP  next

unusual:
	MOVBLZX tagTable_length(R11)(AX*1), CX
	CMPL    CX, $64
	JGT     done // a rare kind of element
	OFFSETBYTES
	CMOVLEQ CX, R8
	CMOVQEQ SI, DX
	VMOVDQU (DX), Y0
	VMOVDQU 32(DX), Y1
	VMOVDQU Y0, (DI)
	VMOVDQU Y1, 32(DI)
	CMPL    CX, R12
	JHI     repeat
	ADDQ    CX, DI
	ADDQ    R8, SI
	JMP     tag

repeat:
	// Source and destination overlap, so the result repeats with the period R12. Only the first period is right so far.
	// Y0 is stored at the start of each period, and the next store overwrites its wrong end. If a period is longer than
	// Y0, the element ends within the second store. A short period first fills Y0: "abc" becomes a period of 30 bytes.
	TESTL       R12, R12
	JZ          done
	ADDQ        R8, SI
	MOVQ        DI, DX
	ADDQ        CX, DI
	CMPL        R12, $const_shortPeriod
	JHI         period
	IMUL3L      $cycle__size, R12, AX
	VINSERTI128 $1, X0, Y0, Y0
	VPSHUFB     (tagTable_cycles+cycle_indexes)(R11)(AX*1), Y0, Y0
	MOVBLZX     (tagTable_cycles+cycle_whole)(R11)(AX*1), R12

period:
	VMOVDQU Y0, (DX)
	ADDQ    R12, DX
	CMPQ    DX, DI
	JLT     period
	JMP     tag

done:
	SUBQ R15, DI
	DECQ SI
	SUBQ src_base+24(FP), SI
	MOVQ DI, dNext+72(FP)
	MOVQ SI, sNext+80(FP)
	VZEROUPPER
	RET
