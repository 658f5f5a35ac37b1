//go:build !purego

#include "go_asm.h"
#include "textflag.h"

// BROADCAST fills a vector with a byte.
#define BROADCAST(C, X, Y) \
	MOVL $C, AX; \
	VMOVD AX, X; \
	VPBROADCASTB X, Y

// CONSTANTS prepares the vectors of the other macros.
#define CONSTANTS \
	BROADCAST(0x50, X8, Y8); \ // makes the digits the least signed bytes,
	BROADCAST(0x89, X9, Y9); \ // up to this one
	BROADCAST(0x02, X10, Y10); \ // makes the quote the successor of the control characters,
	BROADCAST(0x20, X11, Y11); \ // which is this one
	BROADCAST(0x5c, X12, Y12); \
	VPXOR Y13, Y13, Y13 // all bits of all characters

// COMPARE sets AX to 0, and the zero flag, if the text of the separator R8 is at SI.
#define COMPARE \
	VMOVDQU   (SI), Y0; \
	VPCMPEQB  pattern_text(R8), Y0, Y0; \
	VPMOVMSKB Y0, AX; \
	ANDNL     pattern_mask(R8), AX, AX

// NUMBER checks the number at DI, which equals SI+BX, and sets CX to its length. AX must be 0.
#define NUMBER(PASSED, NONE, INVALID) \
	VPADDB    (SI)(BX*1), Y8, Y0; \
	VPCMPGTB  Y9, Y0, Y0; \
	VPMOVMSKB Y0, DX; \ // bytes that aren't digits
	CMPB      (DI), $'-'; \
	SETEQ     AX; \ // its other bits are 0
	XORL      AX, DX; \
	TZCNTL    DX, CX; \
	CMPL      CX, AX; \
	JEQ       NONE; \
	MOVWLZX   (DI)(AX*1), AX; \
	ANDL      $0xf0ff, AX; \
	CMPL      AX, $0x3030; \
	JEQ       INVALID; \ // a leading zero
	CMPB      (DI)(CX*1), $','; \
	JEQ       PASSED; \
	CMPB      (DI)(CX*1), $'.'; \
	JNE       exponent; \
	LEAL      1(CX), AX; \
	BLSRL     DX, DX; \
	TZCNTL    DX, CX; \
	CMPL      CX, AX; \
	JLE       INVALID; \ // no digit after the point
exponent: \
	MOVBLZX (DI)(CX*1), AX; \
	ORL     $0x20, AX; \
	CMPL    AX, $'e'; \
	JNE     PASSED; \ // the next separator decides whether the number ends here
	BLSRL   DX, DX; \
	LEAL    1(CX), AX; \
	MOVBLZX (DI)(AX*1), CX; \
	SUBL    $'+', CX; \
	TESTL   $~2, CX; \ // + or -
	JNZ     power; \
	BLSRL   DX, DX; \
	INCL    AX; \
power: \
	TZCNTL DX, CX; \
	CMPL   CX, AX; \
	JGT    PASSED; \
	JMP    INVALID

// CHARACTERS sets CX to the number of plain characters at DI, and the carry flag if there are 32 or more.
#define CHARACTERS \
	VMOVDQU   (DI), Y0; \
	VPOR      Y0, Y13, Y13; \
	VPXOR     Y0, Y10, Y1; \
	VPCMPEQB  Y0, Y12, Y0; \
	VPMAXUB   Y1, Y11, Y1; \
	VPCMPEQB  Y1, Y11, Y1; \
	VPOR      Y0, Y1, Y0; \
	VPMOVMSKB Y0, DX; \ // quotes, backslashes and control characters
	TZCNTL    DX, CX

// func matchShape(s []byte, root *separator, marks *int32) (shape, end int, ascii bool)
//
// R8 is the current separator, and SI is where its text should be. The scalar after it begins at DI.
//
// Finding the end of a scalar takes 20 cycles, for which the next separator would have to wait. So two lengths are
// guessed: most null counts are 0, and most strings are as long as in the previous text. The processor goes on while it
// checks the guess.
TEXT ·matchShape(SB), NOSPLIT, $0-57
	MOVQ  s_base+0(FP), SI
	MOVQ  s_len+8(FP), R9
	ADDQ  SI, R9
	MOVQ  root+24(FP), R8
	MOVQ  marks+32(FP), R10
	CONSTANTS
	JMP   compare

	PCALIGN $64

passed: // the scalar has CX bytes
	LEAQ (DI)(CX*1), SI

next:
	ADDQ $separator__size, R8
	CMPQ SI, R9
	JHI  unknown

compare:
	PREFETCHT0 2048(SI) // texts follow each other, and often another core has read them

	COMPARE
	JNZ       other
	MOVQ      pattern_size(R8), BX
	LEAQ      (SI)(BX*1), DI
	CMPB      pattern_before(R8), $const_beforeCharacters
	JCC       noNumber

number:
	CMPW (DI), $0x2c30 // a zero and a comma
	JNE  digits
	LEAQ 1(DI), SI
	JMP  next

digits:
	NUMBER(passed, noDigit, unknown)

noNumber:
	JNE rare

characters:
	CHARACTERS
	JCS       long
	MOVL      separator_characters(R8), AX
	LEAQ      (DI)(AX*1), SI
	CMPL      AX, CX
	JEQ       next   // that separator begins with the closing quote
	MOVL      CX, separator_characters(R8)
	JMP       passed

long:
	ADDQ $32, DI
	CMPQ DI, R9
	JLS  characters
	JMP  unknown

rare:
	MOVBLZX pattern_before(R8), DX
	TESTL   $const_marked, DX
	JZ      unmarked
	MOVQ    DI, CX
	SUBQ    s_base+0(FP), CX
	MOVL    CX, (R10)
	ADDQ    $4, R10
	SUBL    $const_marked, DX
	JZ      number

unmarked:
	XORL      CX, CX
	CMPL      DX, $const_beforeSeparator
	JLT       characters
	JEQ       passed
	MOVL      separator_shape(R8), AX
	MOVQ      AX, shape+40(FP)
	SUBQ      s_base+0(FP), DI
	MOVQ      DI, end+48(FP)
	VPMOVMSKB Y13, AX
	TESTL     AX, AX
	SETEQ     ascii+56(FP)
	VZEROUPPER
	RET

noDigit: // another shape may have a string or a literal here
	TESTB $const_marked, pattern_before(R8)
	JZ    other
	SUBQ  $4, R10

other:
	IMUL3Q $separator__size, separator_other(R8), AX
	ADDQ   AX, R8
	TESTQ  AX, AX
	JNZ    compare

unknown:
	MOVQ $-1, shape+40(FP)
	MOVQ $0, end+48(FP)
	MOVB $0, ascii+56(FP)
	VZEROUPPER
	RET

// NEXT takes the text R11 out of the set R10, and compares it with the separator. DI then points past it.
#define NEXT(OTHER) \
	TZCNTQ     R10, R11; \
	JCS        done; \
	BLSRQ      R10, R10; \
	MOVQ       convoy_at(R9)(R11*8), SI; \
	CMPQ       SI, convoy_end(R9)(R11*8); \
	JHI        OTHER; \
	PREFETCHT0 128(SI); \
	COMPARE; \
	JNZ        OTHER; \
	LEAQ       (SI)(BX*1), DI

// func passSeparator(all *convoy, p *separator, texts uint64) (others uint64, ascii bool)
//
// There is a loop for each kind of scalar. R12 collects the texts that don't match.
TEXT ·passSeparator(SB), NOSPLIT, $0-33
	MOVQ    all+0(FP), R9
	MOVQ    p+8(FP), R8
	MOVQ    texts+16(FP), R10
	XORL    R12, R12
	CONSTANTS
	MOVQ    pattern_size(R8), BX
	MOVBLZX pattern_before(R8), DX
	ANDL    $~const_marked, DX
	JZ      numbers
	CMPL    DX, $const_beforeCharacters
	JEQ     strings

separators:
	NEXT(otherSeparator)
	MOVQ DI, convoy_at(R9)(R11*8)
	JMP  separators

otherSeparator:
	BTSQ R11, R12
	JMP  separators

	PCALIGN $64

passedNumber:
	ADDQ CX, DI
	MOVQ DI, convoy_at(R9)(R11*8)

numbers:
	NEXT(otherNumber)
	NUMBER(passedNumber, otherNumber, otherNumber)

otherNumber:
	BTSQ R11, R12
	JMP  numbers

	PCALIGN $64

passedString:
	ADDQ CX, DI
	MOVQ DI, convoy_at(R9)(R11*8)

strings:
	NEXT(otherString)

characters:
	CHARACTERS
	JCS     more
	CMPB    (DI)(CX*1), $0x5c
	JNE     passedString
	MOVBLZX 1(DI)(CX*1), AX // what the backslash escapes
	ADDL    $2, CX
	CMPL    AX, $0x22
	JEQ     more
	CMPL    AX, $0x5c
	JEQ     more
	CMPL    AX, $'n'
	JNE     otherString

more:
	ADDQ CX, DI
	CMPQ DI, convoy_end(R9)(R11*8)
	JLS  characters

otherString:
	BTSQ R11, R12
	JMP  strings

done:
	MOVQ      R12, others+24(FP)
	VPMOVMSKB Y13, AX
	TESTL     AX, AX
	SETEQ     ascii+32(FP)
	VZEROUPPER
	RET
