package lanes

import (
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"encoding/hex"
	"hash/crc32"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/value/sqltext"
	"github.com/deltaskip/deltaskip/schema"
)

// textKernel returns the kernel of a function of strings, or nil.
func textKernel(f *function, name string) kernel {
	if len(f.args) == 0 {
		return nil
	}
	if f.args[0].typ.Kind == schema.Binary {
		return binaryKernel(f, name)
	}
	switch name {
	case "upper":
		return build(func(dst []byte, c *call, i int) []byte { return upperCase.append(dst, c.args[0], i) })
	case "lower":
		return build(func(dst []byte, c *call, i int) []byte { return lowerCase.append(dst, c.args[0], i) })
	case "initcap":
		return build(initcap)
	case "length":
		return length
	case "substring", "left", "right":
		return substring(name, len(f.args))
	case "trim", "btrim":
		return trim(sqltext.Trim, len(f.args), name == "btrim")
	case "ltrim":
		return trim(sqltext.TrimLeft, len(f.args), false)
	case "rtrim":
		return trim(sqltext.TrimRight, len(f.args), false)
	case "split_part":
		return validOnly(part(func(c *call, i int) (string, bool) {
			n := c.args[2].ints[i]
			return sqltext.SplitPart(c.args[0].texts[i], c.args[1].texts[i], n), n != 0
		}))
	case "substring_index":
		return part(func(c *call, i int) (string, bool) {
			return sqltext.SubstringIndex(c.args[0].texts[i], c.args[1].texts[i], c.args[2].ints[i]), true
		})
	case "instr":
		if len(f.args) > 2 {
			return nil
		}
		return byLane(func(c *call, i int) (int64, bool) {
			return int64(c.args[0].unit().Position(c.args[0].texts[i], c.args[1].texts[i], 0)), true
		})
	case "locate":
		return locate
	case "ascii":
		return total(func(s string) int64 {
			r, size := utf8.DecodeRuneInString(s)
			return int64(r) * int64(min(size, 1))
		})
	case "lpad", "rpad":
		return pad(name == "lpad")
	case "readSidePadding":
		return validOnly(build(padChar))
	case "repeat":
		return build(repeat)
	case "reverse":
		return build(func(dst []byte, c *call, i int) []byte { return sqltext.AppendReversed(dst, c.args[0].texts[i]) })
	case "replace":
		return build(replace)
	case "translate":
		return f.translate()
	case "hex":
		return hexadecimal(f.args[0].typ)
	case "chr":
		return chr
	case "concat_ws":
		return nullIfFirstIs(build(concatWith))
	}
	return byteKernels[name]
}

// binaryKernel is like textKernel, for a function of binary values.
func binaryKernel(f *function, name string) kernel {
	switch name {
	case "length":
		return byteKernels["octet_length"]
	case "hex":
		return hexadecimal(f.args[0].typ)
	case "reverse":
		return build(reverseBytes)
	case "crc32":
		return total(func(s string) int64 { return int64(crc32.ChecksumIEEE(asBytes(s))) })
	case "md5":
		return digest(func(dst, in []byte) []byte {
			sum := md5.Sum(in)
			return hex.AppendEncode(dst, sum[:])
		})
	case "sha1":
		return digest(func(dst, in []byte) []byte {
			sum := sha1.Sum(in)
			return hex.AppendEncode(dst, sum[:])
		})
	case "sha2":
		if size, _ := f.args[1].literal(); size.I != 256 {
			return nil
		}
		return digest(func(dst, in []byte) []byte {
			sum := sha256.Sum256(in)
			return hex.AppendEncode(dst, sum[:])
		})
	}
	return byteKernels[name]
}

// byteKernels are the same for strings and for binary values.
var byteKernels = map[string]kernel{
	"octet_length": total(func(s string) int64 { return int64(len(s)) }),
	"bit_length":   total(func(s string) int64 { return 8 * int64(len(s)) }),
	"startswith":   testPair(strings.HasPrefix),
	"endswith":     testPair(strings.HasSuffix),
	"contains":     testPair(strings.Contains),
	"concat": build(func(dst []byte, c *call, i int) []byte {
		for _, a := range c.args {
			dst = append(dst, a.texts[i]...)
		}
		return dst
	}),
}

//go:noinline
func testPair(f func(a, b string) bool) kernel {
	return test(func(c *call, i int) bool { return f(c.args[0].texts[i], c.args[1].texts[i]) })
}

// digest makes a kernel of a function that appends the digest of some bytes. It must not modify them.
//
//go:noinline
func digest(f func(dst, in []byte) []byte) kernel {
	return build(func(dst []byte, c *call, i int) []byte { return f(dst, asBytes(c.args[0].texts[i])) })
}

// hexadecimal returns the kernel of hex, for a long or for bytes.
//
//go:noinline
func hexadecimal(t schema.Type) kernel {
	return build(func(dst []byte, c *call, i int) []byte {
		start := len(dst)
		if t.Kind == schema.Long {
			dst = strconv.AppendUint(dst, uint64(c.args[0].ints[i]), 16)
		} else {
			dst = hex.AppendEncode(dst, asBytes(c.args[0].texts[i]))
		}
		upperCase.convertASCII(dst[start:])
		return dst
	})
}

func reverseBytes(dst []byte, c *call, i int) []byte {
	start := len(dst)
	dst = append(dst, c.args[0].texts[i]...)
	slices.Reverse(dst[start:])
	return dst
}

// chr declines all but ASCII.
var chr = build(func(dst []byte, c *call, i int) []byte {
	if code := c.args[0].ints[i]; code >= 0 && code < utf8.RuneSelf {
		return append(dst, byte(code))
	}
	return nil
})

// unit returns the fastest way to count the characters of some strings.
func (v *vector) unit() sqltext.Unit {
	if v.ascii {
		return sqltext.Bytes
	}
	return sqltext.Chars
}

// part is like byLane, for a function whose result is a part of an argument.
func part(f func(c *call, i int) (string, bool)) kernel {
	k := byLane(f)
	return func(c *call) uint64 {
		c.out.ascii = c.ascii()
		return k(c)
	}
}

// validOnly makes a kernel decline the lanes with invalid UTF-8.
//
//go:noinline
func validOnly(k kernel) kernel {
	return func(c *call) uint64 {
		var invalid uint64
		for _, a := range c.args {
			if a.form != textForm || a.ascii {
				continue
			}
			for i := range bitset.EachBit(c.need) {
				invalid |= b2u(!utf8.ValidString(a.texts[i])) << i
			}
		}
		c.need &^= invalid
		return invalid | k(c)
	}
}

func length(c *call) uint64 {
	x, unit := c.args[0].texts, c.args[0].unit()
	for i := range bitset.EachBit(c.need) {
		if unit == sqltext.Bytes {
			c.out.ints[i] = int64(len(x[i]))
		} else {
			c.out.ints[i] = int64(unit.Count(x[i]))
		}
	}
	return 0
}

// substring returns the kernel of substring, left or right.
//
//go:noinline
func substring(name string, args int) kernel {
	isLeft, isRight := name == "left", name == "right"
	return func(c *call) uint64 {
		x, unit := c.args[0].texts, c.args[0].unit()
		for i := range bitset.EachBit(c.need) {
			pos, length := c.args[1].ints[i], int64(math.MaxInt32)
			switch {
			case isLeft, isRight && pos <= 0:
				pos, length = 1, pos
			case isRight:
				pos = -pos
			case args > 2:
				length = c.args[2].ints[i]
			}
			c.out.texts[i] = unit.Substring(x[i], pos, length)
		}
		c.out.ascii = c.args[0].ascii
		return 0
	}
}

// trim returns the kernel of a function that takes a string, and maybe the characters to trim before or after it.
func trim(f func(s, set string) string, args int, stringFirst bool) kernel {
	if args == 1 {
		return part(func(c *call, i int) (string, bool) { return f(c.args[0].texts[i], " "), true })
	}
	set := int(b2u(stringFirst))
	return validOnly(part(func(c *call, i int) (string, bool) {
		return f(c.args[1-set].texts[i], c.args[set].texts[i]), true
	}))
}

// locate declines a start that is NULL, because that takes precedence over the other NULLs.
func locate(c *call) (declined uint64) {
	sub, x := c.args[0], c.args[1]
	if len(c.args) > 2 {
		declined = c.nulls[2]
	}
	c.null = c.nulls[0] | c.nulls[1]
	for i := range bitset.EachBit(c.need &^ (c.null | declined)) {
		start := int64(1)
		if len(c.args) > 2 {
			start = c.args[2].ints[i]
		}
		c.out.ints[i] = 0
		if start >= 1 {
			c.out.ints[i] = int64(x.unit().Position(x.texts[i], sub.texts[i], start-1))
		}
	}
	return declined
}

// pad returns the kernel of lpad or rpad.
//
//go:noinline
func pad(left bool) kernel {
	return build(func(dst []byte, c *call, i int) []byte {
		s, size, filler := c.args[0].texts[i], c.args[1].ints[i], " "
		unit, fillerUnit := c.args[0].unit(), sqltext.Bytes
		if len(c.args) > 2 {
			filler, fillerUnit = c.args[2].texts[i], c.args[2].unit()
		}
		missing := size - int64(unit.Count(s))
		switch {
		case missing <= 0 || filler == "":
			return append(dst, unit.Substring(s, 1, size)...)
		case missing > maxText/utf8.UTFMax:
			return nil
		case !left:
			dst = append(dst, s...)
		}
		whole := int64(fillerUnit.Count(filler))
		dst = appendRepeated(dst, filler, missing/whole)
		dst = append(dst, fillerUnit.Substring(filler, 1, missing%whole)...)
		if left {
			return append(dst, s...)
		}
		return dst
	})
}

// padChar pads the value of a char column.
func padChar(dst []byte, c *call, i int) []byte {
	s := c.args[0].texts[i]
	return appendRepeated(append(dst, s...), " ", c.args[1].ints[i]-int64(c.args[0].unit().Count(s)))
}

func repeat(dst []byte, c *call, i int) []byte {
	s, n := c.args[0].texts[i], c.args[1].ints[i]
	if n*int64(len(s)) > maxText {
		return nil
	}
	return appendRepeated(dst, s, n)
}

func appendRepeated(dst []byte, s string, n int64) []byte {
	if len(s) == 1 {
		for ; n > 0; n-- {
			dst = append(dst, s[0])
		}
	}
	for ; n > 0 && s != ""; n-- {
		dst = append(dst, s...)
	}
	return dst
}

func replace(dst []byte, c *call, i int) []byte {
	s, old, with := c.args[0].texts[i], c.args[1].texts[i], ""
	if len(c.args) > 2 {
		with = c.args[2].texts[i]
	}
	for limit := len(dst) + maxText; old != ""; {
		at := strings.Index(s, old)
		if at < 0 {
			break
		}
		dst = append(append(dst, s[:at]...), with...)
		if len(dst) > limit {
			return nil
		}
		s = s[at+len(old):]
	}
	return append(dst, s...)
}

func concatWith(dst []byte, c *call, i int) []byte {
	if c.nulls[0]>>i&1 != 0 {
		return dst
	}
	separator := ""
	for k := 1; k < len(c.args); k++ {
		if c.nulls[k]>>i&1 == 0 {
			dst = append(append(dst, separator...), c.args[k].texts[i]...)
			separator = c.args[0].texts[i]
		}
	}
	return dst
}

// translate returns the kernel for constant sets of ASCII characters, or nil.
func (f *function) translate() kernel {
	from, ok := f.args[1].literal()
	to, ok2 := f.args[2].literal()
	if !ok || !ok2 || !sqltext.IsASCII(from.S+to.S) {
		return nil
	}
	const dropped = -1
	var table [256]int16
	for b := range table {
		switch at := strings.IndexByte(from.S, byte(b)); {
		case at < 0:
			table[b] = int16(b)
		case at < len(to.S):
			table[b] = int16(to.S[at])
		default:
			table[b] = dropped
		}
	}
	return validOnly(build(func(dst []byte, c *call, i int) []byte {
		for _, b := range []byte(c.args[0].texts[i]) {
			if t := table[b]; t != dropped {
				dst = append(dst, byte(t))
			}
		}
		return dst
	}))
}
