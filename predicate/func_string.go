package predicate

import (
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"hash/crc32"
	"math"
	"math/bits"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/deltaskip/deltaskip/internal/value/edits"
	"github.com/deltaskip/deltaskip/internal/value/monotone"
	"github.com/deltaskip/deltaskip/internal/value/sqltext"
	"github.com/deltaskip/deltaskip/schema"
)

var stringAliases = map[string]string{
	"ucase": "upper", "lcase": "lower",
	"char_length": "length", "character_length": "length", "len": "length",
	"substr": "substring", "char": "chr", "position": "locate", "sha": "sha1", "||": "concat",
}

var stringFunctions = []Function{
	{Name: "upper", NullIn: true, resolve: signature(toString, 0, aString), Eval: validText(upper)},
	{Name: "lower", NullIn: true, resolve: signature(toString, 0, aString), Eval: validText(lower)},
	{Name: "initcap", NullIn: true, resolve: signature(toString, 0, aString), Eval: validText(initcap)},

	{Name: "length", NullIn: true, resolve: signature(toInteger, 0, aStringOrBinary), Eval: pure(func(a []Value) Value {
		return integer(countUnits(a[0]))
	})},
	{Name: "octet_length", NullIn: true, resolve: signature(toInteger, 0, aStringOrBinary),
		Eval: pure(func(a []Value) Value {
			return integer(len(a[0].S))
		})},
	{Name: "bit_length", NullIn: true, resolve: signature(toInteger, 0, aStringOrBinary),
		Eval: pure(func(a []Value) Value {
			return integer(8 * len(a[0].S))
		})},

	{
		Name: "substring", NullIn: true, resolve: signature(asFirst, 1, aStringOrBinary, anInteger, anInteger),
		Eval: pure(func(a []Value) Value {
			length := int64(math.MaxInt32)
			if len(a) > 2 {
				length = a[2].I
			}
			return substring(a[0], a[1].I, length)
		}),
		// A prefix with a fixed number of characters preserves the order of UTF-8 bytes.
		Monotonic: func(args []Expr) monotone.Direction {
			if pos, ok := integerAt(args, 1); ok && (pos == 0 || pos == 1) && len(args) > 2 && isLiteral(args[2]) {
				return monotone.NonDecreasing
			}
			return monotone.Unordered
		},
	},
	{
		Name: "left", NullIn: true, resolve: signature(asFirst, 0, aStringOrBinary, anInteger),
		Eval:      pure(func(a []Value) Value { return substring(a[0], 1, a[1].I) }),
		Monotonic: moves(monotone.NonDecreasing),
	},
	{Name: "right", NullIn: true, resolve: signature(toString, 0, aString, anInteger),
		Eval: pure(func(a []Value) Value {
			if a[1].I <= 0 {
				return StringOf("")
			}
			return substring(a[0], -a[1].I, math.MaxInt32)
		})},
	{Name: "split_part", NullIn: true, resolve: signature(toString, 0, aString, aString, anInteger), Eval: splitPart},
	{Name: "substring_index", NullIn: true, resolve: signature(toString, 0, aString, aString, anInteger),
		Eval: pure(func(a []Value) Value {
			return StringOf(sqltext.SubstringIndex(a[0].S, a[1].S, a[2].I))
		})},
	{Name: "overlay", NullIn: true, resolve: resolveOverlay, Eval: pure(overlay)},

	{Name: "trim", NullIn: true, lastFirst: true, resolve: signature(toString, 1, aString, aString),
		Eval: trimSetFirst(sqltext.Trim)},
	{Name: "ltrim", NullIn: true, lastFirst: true, resolve: signature(toString, 1, aString, aString),
		Eval: trimSetFirst(sqltext.TrimLeft)},
	{Name: "rtrim", NullIn: true, lastFirst: true, resolve: signature(toString, 1, aString, aString),
		Eval: trimSetFirst(sqltext.TrimRight)},
	{Name: "btrim", NullIn: true, resolve: signature(toString, 1, aString, aString),
		Eval: func(env *Env, a []Value, t schema.Type) (Value, error) {
			if len(a) == 2 { // unlike the other trim functions, btrim takes the string first
				a = []Value{a[1], a[0]}
			}
			return trimSetFirst(sqltext.Trim)(env, a, t)
		}},
	{Name: "lpad", NullIn: true, resolve: resolvePad, Eval: pad(func(s, padding string) string { return padding + s })},
	{Name: "rpad", NullIn: true, resolve: resolvePad, Eval: pad(func(s, padding string) string { return s + padding })},
	{Name: "space", NullIn: true, resolve: signature(toString, 0, anInteger),
		Eval: func(_ *Env, a []Value, t schema.Type) (Value, error) {
			return repeated(t, " ", a[0].I)
		}},
	{Name: "repeat", NullIn: true, resolve: signature(toString, 0, aString, anInteger),
		Eval: func(_ *Env, a []Value, t schema.Type) (Value, error) {
			return repeated(t, a[0].S, a[1].I)
		}},

	{
		Name: "concat", NullIn: true, resolve: resolveConcat,
		Eval: func(_ *Env, a []Value, t schema.Type) (Value, error) {
			var b strings.Builder
			for _, v := range a {
				b.WriteString(v.S)
			}
			return Value{Type: t, S: b.String()}, nil
		},
		// Text before the varying argument is the same in all results. Text after it could change their order.
		Monotonic: func(args []Expr) monotone.Direction {
			return moves(append(make([]monotone.Direction, max(len(args)-1, 0)), monotone.NonDecreasing)...)(args)
		},
	},
	{Name: "concat_ws", resolve: resolveConcatWS, Eval: concatWS},
	{Name: "replace", NullIn: true, resolve: signature(toString, 1, aString, aString, aString), Eval: replace},
	{Name: "translate", NullIn: true, resolve: signature(toString, 0, aString, aString, aString), Eval: translate},
	{Name: "reverse", NullIn: true, resolve: resolveReverse, Eval: pure(reverse)},
	{Name: "quote", NullIn: true, resolve: signature(toString, 0, aString),
		Eval: validText(func(s string) (string, error) {
			return "'" + strings.ReplaceAll(s, "'", `\'`) + "'", nil
		})},

	{Name: "instr", NullIn: true, resolve: signature(toInteger, 2, aString, aString, anInteger, anInteger),
		Eval: instr},
	{Name: "locate", resolve: signature(toInteger, 1, aString, aString, anInteger), lazy: lazyLocate,
		Eval: pure(locate)},
	{Name: "startswith", NullIn: true, resolve: twoTexts, Eval: pure(func(a []Value) Value {
		return BoolOf(strings.HasPrefix(a[0].S, a[1].S))
	})},
	{Name: "endswith", NullIn: true, resolve: twoTexts, Eval: pure(func(a []Value) Value {
		return BoolOf(strings.HasSuffix(a[0].S, a[1].S))
	})},
	{Name: "contains", NullIn: true, resolve: twoTexts, Eval: pure(func(a []Value) Value {
		return BoolOf(strings.Contains(a[0].S, a[1].S))
	})},
	{Name: "find_in_set", NullIn: true, resolve: signature(toInteger, 0, aString, aString),
		Eval: pure(func(a []Value) Value {
			if strings.Contains(a[0].S, ",") {
				return integer(0)
			}
			return integer(1 + slices.Index(strings.Split(a[1].S, ","), a[0].S))
		})},
	{Name: "elt", resolve: resolveElt, lazy: lazyElt, Eval: func(_ *Env, a []Value, t schema.Type) (Value, error) {
		switch n := a[0].I; {
		case a[0].Null:
			return NullOf(t), nil
		case n < 1 || n >= int64(len(a)):
			return Value{}, &EvalError{
				Class: "INVALID_ARRAY_INDEX", Message: fmt.Sprintf("index %d of %d", n, len(a)-1),
			}
		default:
			return a[n], nil
		}
	}},

	{Name: "ascii", NullIn: true, resolve: signature(toInteger, 0, aString), Eval: pure(func(a []Value) Value {
		if a[0].S == "" {
			return integer(0)
		}
		r, _ := utf8.DecodeRuneInString(a[0].S)
		return integer(int(r))
	})},
	{Name: "chr", NullIn: true, resolve: signature(toString, 0, aLong), Eval: pure(func(a []Value) Value {
		if a[0].I < 0 {
			return StringOf("")
		}
		return StringOf(string(rune(a[0].I & 0xFF)))
	})},
	{Name: "hex", NullIn: true, resolve: signature(toString, 0, oneOf(schema.Long, schema.Binary, schema.String)),
		Eval: pure(func(a []Value) Value {
			if a[0].Type.Kind == schema.Long {
				return StringOf(strings.ToUpper(strconv.FormatUint(uint64(a[0].I), 16)))
			}
			return StringOf(strings.ToUpper(hex.EncodeToString([]byte(a[0].S))))
		})},
	{Name: "unhex", NullIn: true, resolve: signature(toBinary, 0, aString), Eval: pure(func(a []Value) Value {
		s := a[0].S
		if len(s)%2 == 1 {
			s = "0" + s
		}
		b, err := hex.DecodeString(s)
		if err != nil {
			return NullOf(schema.Type{Kind: schema.Binary})
		}
		return binaryOf(string(b))
	})},
	{Name: "bin", NullIn: true, resolve: signature(toString, 0, aLong), Eval: pure(func(a []Value) Value {
		return StringOf(strconv.FormatUint(uint64(a[0].I), 2))
	})},
	{Name: "conv", NullIn: true, resolve: signature(toString, 0, aString, anInteger, anInteger), Eval: conv},
	{Name: "base64", NullIn: true, resolve: signature(toString, 0, aBinary), Eval: pure(func(a []Value) Value {
		text := base64.StdEncoding.EncodeToString([]byte(a[0].S))
		var lines []string // the MIME format has lines of 76 characters
		for ; len(text) > 76; text = text[76:] {
			lines = append(lines, text[:76])
		}
		return StringOf(strings.Join(append(lines, text), "\r\n"))
	})},
	{Name: "unbase64", NullIn: true, resolve: signature(toBinary, 0, aString), Eval: unbase64},
	{Name: "url_encode", NullIn: true, resolve: signature(toString, 0, aString),
		Eval: validText(func(s string) (string, error) {
			// Java keeps * and escapes ~. Go does the opposite.
			return strings.ReplaceAll(strings.ReplaceAll(url.QueryEscape(s), "%2A", "*"), "~", "%7E"), nil
		})},
	{Name: "url_decode", NullIn: true, resolve: signature(toString, 0, aString), Eval: validText(urlDecode)},
	{Name: "try_url_decode", NullIn: true, resolve: signature(toString, 0, aString),
		Eval: func(_ *Env, a []Value, t schema.Type) (Value, error) {
			s, err := urlDecode(a[0].S)
			if _, failed := err.(*EvalError); failed {
				return NullOf(t), nil
			}
			return StringOf(s), err
		}},
	{Name: "is_valid_utf8", NullIn: true, resolve: signature(toBoolean, 0, aString), Eval: pure(func(a []Value) Value {
		return BoolOf(utf8.ValidString(a[0].S))
	})},
	{Name: "try_validate_utf8", NullIn: true, resolve: signature(toString, 0, aString),
		Eval: pure(func(a []Value) Value {
			if !utf8.ValidString(a[0].S) {
				return NullOf(a[0].Type)
			}
			return a[0]
		})},
	{Name: "validate_utf8", NullIn: true, resolve: signature(toString, 0, aString),
		Eval: func(_ *Env, a []Value, _ schema.Type) (Value, error) {
			if !utf8.ValidString(a[0].S) {
				return Value{}, &EvalError{Class: "INVALID_UTF8_STRING", Message: "the string is not valid UTF-8"}
			}
			return a[0], nil
		}},
	{Name: "make_valid_utf8", NullIn: true, resolve: signature(toString, 0, aString),
		Eval: validText(func(s string) (string, error) { return s, nil })},

	{Name: "md5", NullIn: true, resolve: signature(toString, 0, aBinary), Eval: pure(func(a []Value) Value {
		h := md5.Sum([]byte(a[0].S))
		return StringOf(hex.EncodeToString(h[:]))
	})},
	{Name: "sha1", NullIn: true, resolve: signature(toString, 0, aBinary), Eval: pure(func(a []Value) Value {
		h := sha1.Sum([]byte(a[0].S))
		return StringOf(hex.EncodeToString(h[:]))
	})},
	{Name: "sha2", NullIn: true, resolve: signature(toString, 0, aBinary, anInteger), Eval: pure(sha2)},
	{Name: "crc32", NullIn: true, resolve: signature(toLong, 0, aBinary), Eval: pure(func(a []Value) Value {
		return IntOf(schema.Long, int64(crc32.ChecksumIEEE([]byte(a[0].S))))
	})},
	{Name: "levenshtein", NullIn: true,
		resolve: checked(signature(toInteger, 1, aString, aString, anInteger), func(args []Expr) error {
			if len(args) > 2 && !isLiteral(args[2]) {
				return &UnsupportedError{Reason: "a threshold that varies, where NULL is 0"}
			}
			return nil
		}), Eval: levenshtein},
	{Name: "soundex", NullIn: true, resolve: signature(toString, 0, only(schema.String)),
		Eval: pure(func(a []Value) Value {
			return StringOf(soundex(a[0].S))
		})},
	{Name: "luhn_check", NullIn: true, resolve: signature(toBoolean, 0, aString),
		Eval: func(_ *Env, a []Value, _ schema.Type) (Value, error) {
			if hasOtherDigits(a[0].S) {
				return Value{}, &UnsupportedError{Reason: "luhn_check of digits of another script"}
			}
			return BoolOf(luhn(a[0].S)), nil
		}},
}

// pure returns the Eval of a function that never fails and depends only on its arguments.
func pure(f func(args []Value) Value) evalFunc {
	return func(_ *Env, args []Value, _ schema.Type) (Value, error) { return f(args), nil }
}

func integer(i int) Value { return IntOf(schema.Integer, int64(i)) }

// validText returns the Eval of a function that Spark evaluates on Java strings. It rejects invalid UTF-8, because
// Java's decoding of it is not implemented here.
func validText(f func(string) (string, error)) evalFunc {
	return func(_ *Env, a []Value, _ schema.Type) (Value, error) {
		if !utf8.ValidString(a[0].S) {
			return Value{}, errInvalidUTF8
		}
		s, err := f(a[0].S)
		return StringOf(s), err
	}
}

var errInvalidUTF8 = &UnsupportedError{Reason: "invalid UTF-8 in a string function"}

// texts returns the resolver of a function whose first n arguments are either all binary or all strings. Further
// parameters follow.
func texts(n, optional int, more ...param) resolveFunc {
	return func(args []Expr) ([]schema.Type, schema.Type, error) {
		p := aBinary
		for _, a := range args[:min(n, len(args))] {
			if a.Type().Kind != schema.Binary {
				p = aString
			}
		}
		return signature(asFirst, optional, append(slices.Repeat([]param{p}, n), more...)...)(args)
	}
}

func twoTexts(args []Expr) ([]schema.Type, schema.Type, error) {
	types, _, err := texts(2, 0)(args)
	return types, schema.Type{Kind: schema.Boolean}, err
}

func resolveOverlay(args []Expr) ([]schema.Type, schema.Type, error) {
	if len(args) > 1 && (args[0].Type().Kind == schema.Binary) != (args[1].Type().Kind == schema.Binary) {
		return nil, schema.Type{}, &BindError{
			Class: "DATATYPE_MISMATCH.DATA_DIFF_TYPES", Message: "overlay takes two strings or two binaries",
		}
	}
	return texts(2, 1, anInteger, anInteger)(args)
}

func resolveConcat(args []Expr) ([]schema.Type, schema.Type, error) {
	if len(args) == 0 {
		return nil, schema.Type{Kind: schema.String}, nil
	}
	if t := args[0].Type(); t.Kind == schema.Array {
		if slices.ContainsFunc(args, func(e Expr) bool { return !e.Type().Equal(t) }) {
			t = schema.Type{}
		}
		return nil, t, &UnsupportedError{Reason: "arrays are not evaluated"}
	}
	return texts(len(args), 0)(args)
}

func resolveElt(args []Expr) ([]schema.Type, schema.Type, error) {
	if len(args) < 2 {
		return nil, schema.Type{}, wrongCount(len(args), 2, math.MaxInt32)
	}
	types, t, err := texts(len(args)-1, 0)(args[1:])
	if err != nil {
		return nil, t, err
	}
	index, err := resolveParams(args[:1], 1, []param{anInteger})
	return append(index, types...), t, err
}

func resolvePad(args []Expr) ([]schema.Type, schema.Type, error) {
	if len(args) == 3 && args[0].Type().Kind == schema.Binary && args[2].Type().Kind == schema.Binary {
		return signature(asFirst, 0, aBinary, anInteger, aBinary)(args)
	}
	if len(args) == 2 && args[0].Type().Kind == schema.Binary {
		return signature(asFirst, 0, aBinary, anInteger)(args)
	}
	return signature(asFirst, 1, aString, anInteger, aString)(args)
}

// unitOf returns what the functions of a string or a binary value count.
func unitOf(v Value) sqltext.Unit {
	if v.Type.Kind == schema.Binary {
		return sqltext.Bytes
	}
	return sqltext.Chars
}

func countUnits(v Value) int { return unitOf(v).Count(v.S) }

func substring(v Value, pos, length int64) Value {
	return Value{Type: v.Type, S: unitOf(v).Substring(v.S, pos, length)}
}

func splitPart(_ *Env, a []Value, _ schema.Type) (Value, error) {
	n := a[2].I
	if !utf8.ValidString(a[0].S) || !utf8.ValidString(a[1].S) {
		return Value{}, errInvalidUTF8
	}
	if n == 0 {
		return Value{}, &EvalError{Class: "INVALID_INDEX_OF_ZERO", Message: "split_part counts from 1"}
	}
	return StringOf(sqltext.SplitPart(a[0].S, a[1].S, n)), nil
}

func overlay(a []Value) Value {
	pos, length := a[2].I, int64(-1)
	if len(a) > 3 {
		length = a[3].I
	}
	if length < 0 {
		length = int64(countUnits(a[1]))
	}
	head := substring(a[0], 1, pos-1)
	// From this start or a later one, the greatest length still reaches the end.
	start := max(pos+length, -math.MaxInt32)
	tail := substring(a[0], start, math.MaxInt32)
	return Value{Type: a[0].Type, S: head.S + a[1].S + tail.S}
}

// trimSetFirst returns the Eval of the trim functions. The arguments are the string alone, or the characters to trim
// followed by the string.
func trimSetFirst(trim func(s, set string) string) evalFunc {
	return func(_ *Env, a []Value, _ schema.Type) (Value, error) {
		switch {
		case len(a) == 1:
			return StringOf(trim(a[0].S, " ")), nil
		case !utf8.ValidString(a[0].S) || !utf8.ValidString(a[1].S):
			return Value{}, errInvalidUTF8
		}
		return StringOf(trim(a[1].S, a[0].S)), nil
	}
}

// pad returns the Eval of lpad or rpad.
func pad(join func(s, padding string) string) evalFunc {
	return func(_ *Env, a []Value, t schema.Type) (Value, error) {
		filler := Value{Type: t, S: " "}
		switch {
		case len(a) > 2:
			filler.S = a[2].S
		case t.Kind == schema.Binary:
			filler.S = "\x00"
		}
		missing := a[1].I - int64(countUnits(a[0]))
		if missing <= 0 || filler.S == "" {
			return substring(a[0], 1, a[1].I), nil
		}
		whole := int64(countUnits(filler))
		padding, err := repeated(t, filler.S, missing/whole)
		padding.S += substring(filler, 1, missing%whole).S
		return Value{Type: t, S: join(a[0].S, padding.S)}, err
	}
}

func repeated(t schema.Type, s string, n int64) (Value, error) {
	n = max(n, 0)
	if len(s) > 0 && n > int64(maxText/len(s)) {
		return Value{}, errTooLong
	}
	if s == "" {
		n = 0
	}
	return Value{Type: t, S: strings.Repeat(s, int(n))}, nil
}

func replace(_ *Env, a []Value, _ schema.Type) (Value, error) {
	s, old := a[0].S, a[1].S
	new := ""
	if len(a) > 2 {
		new = a[2].S
	}
	if s == "" || old == "" {
		return a[0], nil
	}
	if int64(len(s))+int64(strings.Count(s, old))*int64(len(new)) > maxText {
		return Value{}, errTooLong
	}
	return StringOf(strings.ReplaceAll(s, old, new)), nil
}

func translate(_ *Env, a []Value, _ schema.Type) (Value, error) {
	return translateTo([]rune(a[2].S), a)
}

// noCharacter makes [strings.Map] drop a character.
const noCharacter = -1

// translateTo is translate, given the characters of the third argument.
func translateTo(to []rune, a []Value) (Value, error) {
	for _, v := range a {
		if !utf8.ValidString(v.S) {
			return Value{}, errInvalidUTF8
		}
	}
	dict := map[rune]rune{}
	for i, r := range []rune(a[1].S) {
		if _, dup := dict[r]; dup {
			continue
		}
		dict[r] = noCharacter
		if i < len(to) {
			dict[r] = to[i]
		}
	}
	return StringOf(strings.Map(func(r rune) rune {
		if t, ok := dict[r]; ok {
			return t
		}
		return r
	}, a[0].S)), nil
}

func resolveReverse(args []Expr) ([]schema.Type, schema.Type, error) {
	if len(args) == 1 && args[0].Type().Kind == schema.Array {
		return ofCollection(asFirst, schema.Array)(args)
	}
	return signature(asFirst, 0, aStringOrBinary)(args)
}

func reverse(a []Value) Value {
	if a[0].Type.Kind == schema.Array {
		elements := a[0].parts()
		slices.Reverse(elements)
		return listOf(a[0].Type, elements)
	}
	if a[0].Type.Kind != schema.Binary {
		return StringOf(string(sqltext.AppendReversed(nil, a[0].S)))
	}
	reversed := []byte(a[0].S)
	slices.Reverse(reversed)
	return binaryOf(string(reversed))
}

// instr finds a substring. Its optional arguments are the position at which the search starts, and the number of the
// occurrence. A negative start counts from the end, and the search then goes backward. Occurrences may overlap.
func instr(_ *Env, a []Value, _ schema.Type) (Value, error) {
	s, sub := a[0].S, a[1].S
	occurrence := int64(1)
	if len(a) > 3 {
		occurrence = a[3].I
	}
	switch {
	case occurrence < 1:
		return Value{}, &EvalError{Class: "INVALID_PARAMETER_VALUE.OCCURRENCE", Message: "occurrences count from 1"}
	case len(a) == 2 || sub == "":
		return integer(sqltext.Chars.Position(s, sub, 0)), nil
	case !utf8.ValidString(s) || !utf8.ValidString(sub):
		return Value{}, errInvalidUTF8
	}
	var offsets []int // of the characters
	for offset := range s {
		offsets = append(offsets, offset)
	}
	chars := int64(len(offsets))
	at, step := a[2].I-1, int64(1)
	if a[2].I < 0 {
		at, step = chars+a[2].I, -1
	}
	for ; 0 <= at && at < chars; at += step {
		if strings.HasPrefix(s[offsets[at]:], sub) {
			occurrence--
		}
		if occurrence == 0 {
			return IntOf(schema.Integer, at+1), nil
		}
	}
	return integer(0), nil
}

// locate finds a substring. If start is NULL, the result is 0, not NULL.
func locate(a []Value) Value {
	start := int64(1)
	if len(a) > 2 {
		if a[2].Null {
			return integer(0)
		}
		start = a[2].I
	}
	switch {
	case a[0].Null || a[1].Null:
		return NullOf(schema.Type{Kind: schema.Integer})
	case start < 1:
		return integer(0)
	}
	return integer(sqltext.Chars.Position(a[1].S, a[0].S, start-1))
}

// conv converts a number between bases from 2 to 36, as a 64-bit integer. If the target base is negative, the result is
// signed.
func conv(_ *Env, a []Value, t schema.Type) (Value, error) {
	digits := strings.Trim(a[0].S, " ")
	from := a[1].I
	to := a[2].I
	if digits == "" || from < 2 || from > 36 || max(to, -to) < 2 || max(to, -to) > 36 {
		return NullOf(t), nil
	}
	digits, negative := strings.CutPrefix(digits, "-")
	const numerals = "0123456789abcdefghijklmnopqrstuvwxyz" + "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ"
	var n uint64
	for _, c := range []byte(digits) {
		d := strings.IndexByte(numerals, c) % 36
		if d < 0 || int64(d) >= from {
			break
		}
		high, low := bits.Mul64(n, uint64(from))
		sum, carry := bits.Add64(low, uint64(d), 0)
		if high != 0 || carry != 0 {
			return Value{}, &EvalError{Class: "ARITHMETIC_OVERFLOW", Message: "conv: " + a[0].S + " exceeds 64 bits"}
		}
		n = sum
	}
	return StringOf(strings.ToUpper(inBase(n, negative, int(to)))), nil
}

// inBase writes the result of [conv] for digits with the value n, which may follow a minus sign.
func inBase(n uint64, minus bool, base int) string {
	fitsLong := n <= math.MaxInt64
	switch {
	case base < 0 && minus && fitsLong:
		return "-" + strconv.FormatUint(n, -base) // also for 0
	case base < 0:
		return strconv.FormatInt(int64(n), -base) // the highest bit is a sign, and two signs don't cancel out
	case !minus:
		return strconv.FormatUint(n, base)
	case fitsLong:
		return strconv.FormatUint(-n, base) // two's complement
	}
	return strconv.FormatUint(math.MaxUint64, base)
}

// unbase64 decodes Base64 in the MIME format, which ignores other characters and allows missing padding at the end.
func unbase64(_ *Env, a []Value, _ schema.Type) (Value, error) {
	keep := func(r rune) rune {
		if r >= '0' && r <= '9' || r >= 'A' && r <= 'Z' || r >= 'a' && r <= 'z' || r == '+' || r == '/' || r == '=' {
			return r
		}
		return -1
	}
	text := strings.Map(keep, a[0].S)
	data := strings.TrimRight(text, "=")
	padding := len(text) - len(data)
	switch {
	case strings.Contains(data, "="), padding > 0 && len(text)%4 != 0:
		return Value{}, &UnsupportedError{Reason: "unbase64 of irregular padding"}
	case len(data)%4 == 1:
		return Value{}, &EvalError{
			Class: "IllegalArgumentException", Message: "unbase64: the last unit does not have enough bits",
		}
	}
	b, err := base64.RawStdEncoding.DecodeString(data)
	if err != nil {
		return Value{}, &UnsupportedError{Reason: "unbase64: " + err.Error()}
	}
	return binaryOf(string(b)), nil
}

func urlDecode(s string) (string, error) {
	s, err := url.QueryUnescape(s)
	if err != nil {
		return "", &EvalError{Class: "CANNOT_DECODE_URL", Message: err.Error()}
	}
	if !utf8.ValidString(s) {
		return "", errInvalidUTF8
	}
	return s, nil
}

func sha2(a []Value) Value {
	in := []byte(a[0].S)
	var sum []byte
	switch a[1].I {
	case 224:
		h := sha256.Sum224(in)
		sum = h[:]
	case 0, 256:
		h := sha256.Sum256(in)
		sum = h[:]
	case 384:
		h := sha512.Sum384(in)
		sum = h[:]
	case 512:
		h := sha512.Sum512(in)
		sum = h[:]
	default:
		return NullOf(schema.Type{Kind: schema.String})
	}
	return StringOf(hex.EncodeToString(sum))
}

// levenshtein returns the edit distance in characters. If a threshold is given and the distance exceeds it, the result
// is -1.
func levenshtein(_ *Env, a []Value, _ schema.Type) (Value, error) {
	if int64(countUnits(a[0]))*int64(countUnits(a[1])) > 16*maxText {
		return Value{}, &UnsupportedError{Reason: "levenshtein of very long strings"}
	}
	var x, y [64]uint32 // enough for most strings
	d := edits.Distance(appendChars(x[:0], a[0].S), appendChars(y[:0], a[1].S))
	if len(a) > 2 && int64(d) > a[2].I {
		d = -1
	}
	return integer(d), nil
}

// appendChars appends a number for each character of s. Different characters get different numbers.
func appendChars(dst []uint32, s string) []uint32 {
	for i := 0; i < len(s); {
		var char uint32
		for end := sqltext.Chars.Advance(s, i, 1); i < end; i++ {
			char = char<<8 | uint32(s[i])
		}
		dst = append(dst, char)
	}
	return dst
}

// soundexDigits has the digit of each consonant in American Soundex, and 0 for all other bytes.
var soundexDigits = func() (digits [256]byte) {
	sounds := map[byte]string{'1': "BFPV", '2': "CGJKQSXZ", '3': "DT", '4': "L", '5': "MN", '6': "R"}
	for digit, letters := range sounds {
		for _, c := range letters + strings.ToLower(letters) {
			digits[c] = digit
		}
	}
	return digits
}()

// soundex returns the Soundex code of a string that begins with an ASCII letter. It returns any other string unchanged.
//
// The code is the first letter, and the digits of the next three sounds. A sound is a run of consonants with the same
// digit, which H and W don't interrupt. "Ashcraft" has the sounds shc, r, f and t, so its code is A261.
func soundex(s string) string {
	const lowercase = 'a' - 'A'
	if s == "" || s[0]|lowercase < 'a' || s[0]|lowercase > 'z' {
		return s
	}
	code := []byte{s[0] &^ lowercase, '0', '0', '0'}
	for place := 1; place < len(code); place++ {
		sound := soundexDigits[s[0]]
		for s != "" && (soundexDigits[s[0]] == sound || s[0]|lowercase == 'h' || s[0]|lowercase == 'w') {
			s = s[1:]
		}
		for s != "" && soundexDigits[s[0]] == 0 {
			s = s[1:]
		}
		if s == "" {
			break
		}
		code[place] = soundexDigits[s[0]]
	}
	return string(code)
}

// luhn reports whether s is a number with a valid Luhn check digit.
func luhn(s string) bool {
	sum := 0
	for i := range len(s) {
		c := s[len(s)-1-i]
		if c < '0' || c > '9' {
			return false
		}
		d := int(c - '0')
		if i%2 == 1 {
			d *= 2
			d = d/10 + d%10
		}
		sum += d
	}
	return s != "" && sum%10 == 0
}
