//go:build !purego

#include "go_asm.h"
#include "textflag.h"

// Lane N has two registers: S points after its next tag, and D to its next decompressed byte. The stack has their
// limits, which leave room for two elements.
#define FIELD(N, OFFSET) (N*lane__size+OFFSET)(R15)
#define SLIMIT(N) (N*16)(SP)
#define DLIMIT(N) (N*16+8)(SP)

#define LOAD(N, S, D) \
	MOVQ FIELD(N, lane_src), S; \
	MOVQ FIELD(N, lane_src+8), AX; \
	LEAQ -const_laneMargin(S)(AX*1), AX; \
	MOVQ AX, SLIMIT(N); \
	ADDQ FIELD(N, lane_s), S; \
	INCQ S; \
	MOVQ FIELD(N, lane_dst), D; \
	MOVQ FIELD(N, lane_dst+8), AX; \
	LEAQ -const_laneMargin(D)(AX*1), AX; \
	MOVQ AX, DLIMIT(N); \
	ADDQ FIELD(N, lane_d), D

#define SAVE(N, S, D) \
	DECQ S; \
	SUBQ FIELD(N, lane_src), S; \
	MOVQ S, FIELD(N, lane_s); \
	SUBQ FIELD(N, lane_dst), D; \
	MOVQ D, FIELD(N, lane_d)

#define CHECK(N, S, D) \
	CMPQ S, SLIMIT(N); \
	JGT  end; \
	CMPQ D, DLIMIT(N); \
	JGT  end

// ELEMENT decodes an element. BX becomes its copy offset, CX its length, and DX its source.
#define ELEMENT(N, S, D, STOP, LONG, BACK) \
	MOVBLZX -1(S), AX; \
	MOVL    (S), BX; \
	ANDL    tagTable_mask(R11)(AX*4), BX; \
	ADDL    tagTable_offset(R11)(AX*4), BX; \
	MOVL    tagTable_usual(R11)(AX*4), CX; \
	MOVQ    D, DX; \
	SUBQ    BX, DX; \
	CMPQ    DX, FIELD(N, lane_dst); \
	JLT     STOP; \
	TESTL   $3, AX; \
	CMOVQEQ S, DX; \
	CMPL    CX, BX; \
	JHI     LONG; \
BACK: \
	VMOVDQU (DX), Y0; \
	VMOVDQU Y0, (D); \
	ADDQ    tagTable_size(R11)(AX*8), S; \
	ADDQ    CX, D

// LONGER copies the second half of an element of more than 32 bytes. It stops at long literals, and at overlaps.
#define LONGER(D, STOP, LONG, BACK) \
LONG: \
	MOVBLZX tagTable_length(R11)(AX*1), CX; \
	CMPL    CX, BX; \
	JHI     STOP; \
	VMOVDQU 32(DX), Y0; \
	VMOVDQU Y0, 32(D); \
	JMP     BACK

// func inTurns(all *lanes, tags *tagTable) (stopped int)
TEXT ·inTurns(SB), NOSPLIT, $64-24
	MOVQ all+0(FP), R15
	MOVQ tags+8(FP), R11
	LOAD(0, SI, DI)
	LOAD(1, R8, R9)
	LOAD(2, R10, R12)
	LOAD(3, R13, R14)

	PCALIGN $32

next:
	CHECK(0, SI, DI)
	CHECK(1, R8, R9)
	CHECK(2, R10, R12)
	CHECK(3, R13, R14)
	ELEMENT(0, SI, DI, stop0, long0a, back0a)
	ELEMENT(1, R8, R9, stop1, long1a, back1a)
	ELEMENT(2, R10, R12, stop2, long2a, back2a)
	ELEMENT(3, R13, R14, stop3, long3a, back3a)
	ELEMENT(0, SI, DI, stop0, long0b, back0b)
	ELEMENT(1, R8, R9, stop1, long1b, back1b)
	ELEMENT(2, R10, R12, stop2, long2b, back2b)
	ELEMENT(3, R13, R14, stop3, long3b, back3b)
	JMP next

	LONGER(DI, stop0, long0a, back0a)
	LONGER(R9, stop1, long1a, back1a)
	LONGER(R12, stop2, long2a, back2a)
	LONGER(R14, stop3, long3a, back3a)
	LONGER(DI, stop0, long0b, back0b)
	LONGER(R9, stop1, long1b, back1b)
	LONGER(R12, stop2, long2b, back2b)
	LONGER(R14, stop3, long3b, back3b)

stop0:
	MOVQ $0, stopped+16(FP)
	JMP  done

stop1:
	MOVQ $1, stopped+16(FP)
	JMP  done

stop2:
	MOVQ $2, stopped+16(FP)
	JMP  done

stop3:
	MOVQ $3, stopped+16(FP)
	JMP  done

end:
	MOVQ $-1, stopped+16(FP)

done:
	SAVE(0, SI, DI)
	SAVE(1, R8, R9)
	SAVE(2, R10, R12)
	SAVE(3, R13, R14)
	VZEROUPPER
	RET
