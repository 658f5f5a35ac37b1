package vectorized

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/internal/value/monotone"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// This file lists the values and the expressions of the small worlds. A ? stands for each value of the sample.

// A family has expressions, and the samples on which they are checked. A sample leaves out the expressions that Spark
// rejects for its type.
type family struct {
	columns int
	samples []sample
	terms   []string
}

var (
	integers = family{1, integerSamples, slices.Concat(anyTerms, castTerms(), numberTerms, integerTerms)}
	decimals = family{1, decimalSamples, slices.Concat(anyTerms, castTerms(), numberTerms)}
	floats   = family{1, floatSamples, slices.Concat(anyTerms, castTerms(), numberTerms, floatTerms)}
	texts    = family{1, textSamples, slices.Concat(anyTerms, castTerms(), textTerms)}
	times    = family{1, timeSamples, slices.Concat(castTerms(), timeTerms)}
	farTimes = family{1, farTimeSamples, castTerms()}
	booleans = family{1, []sample{sampleOf("boolean", "false", "true")}, slices.Concat(anyTerms, castTerms())}

	// These have no rule for ranges. They skip files that have a single value, or only NULLs.
	otherNumbers = family{1, []sample{sampleOf("integer", "-1", "0", "1", "2")}, otherNumberTerms}
	otherTexts   = family{1, []sample{sampleOf("string", "", "10", "2024-01-31", "a b")}, otherTextTerms}
	otherTimes   = family{1, []sample{sampleOf("timestamp", "2023-12-31", "2024-02-29", "2025-01-01")}, otherTimeTerms}

	numberPairs = family{2, numberPairSamples, slices.Concat(anyPairTerms, numberPairTerms)}
	floatPairs  = family{2, floatPairSamples, slices.Concat(anyPairTerms, numberPairTerms)}
	otherPairs  = family{2, otherPairSamples, slices.Concat(anyPairTerms, otherPairTerms)}

	families = []family{
		integers, decimals, floats, texts, times, farTimes, booleans,
		otherNumbers, otherTexts, otherTimes,
		numberPairs, floatPairs, otherPairs,
	}
)

const greatestDecimal = "99999999999999999999999999999999999999"

var (
	integerSamples = []sample{
		sampleOf("byte", "-128", "-127", "-1", "0", "1", "127"),
		sampleOf("short", "-32768", "0", "128", "32767"),
		sampleOf("integer", "-2147483648", "-10", "-1", "0", "1", "2", "16777217", "2147483647"),
		sampleOf("long", "-9223372036854775808", "-1", "0", "2", "9007199254740993", "9223372036854775807"),
	}
	decimalSamples = []sample{
		sampleOf("decimal(5,2)", "-999.99", "-1", "-0.01", "0", "0.05", "9.95", "999.99"),
		sampleOf("decimal(38,0)", "-"+greatestDecimal, "-1", "0", "18446744073709551616", greatestDecimal),
	}
	floatSamples = []sample{
		sampleOf("float", "-Infinity", "-0.1", "-0.0", "0.0", "3e38", "Infinity", "NaN"),
		sampleOf("double", "-Infinity", "-2.5", "-0.0", "0.0", "5e-324", "1", "1e308", "Infinity", "NaN"),
	}
	textSamples = []sample{
		sampleOf("string", "", "A", "a", "a\x00", "a_b", "ab", "b", "ba"),
		sampleOf("string", "1", "10", "2024-01-31", "9", "true", "é", "\U0010ffff"),
		sampleOf("binary", "", "\x00", "a", "ab", "é"),
	}
	timeSamples = []sample{
		// One of these days has no midnight.
		sampleOf("date", "0001-01-01", "1969-12-31", "2017-10-15", "2024-01-30", "2024-01-31", "9999-12-31").
			in("America/Sao_Paulo"),
		// A month later, two of these days are the same.
		sampleOf("timestamp", "1969-12-31 23:59:59.5", "2024-01-30 01:00:00", "2024-01-30 23:00:00",
			"2024-01-31 00:30:00", "2024-01-31 12:00:00", "2024-02-29 06:00:00", "2024-04-15 00:00:00"),
		// The clocks go back from 00:01 to the day before.
		sampleOf("timestamp", "2006-01-01 00:00:00Z", "2006-10-29 02:10:00Z", "2006-10-29 02:30:30Z",
			"2006-10-29 02:35:00Z", "2006-10-29 03:20:00Z", "2006-10-30 03:10:00Z").in("America/St_Johns"),
		// The clocks go forward a day later.
		sampleOf("timestamp", "2024-03-09 01:50:00", "2024-03-09 02:50:00", "2024-03-09 03:05:00",
			"2024-03-10 03:10:00").in("America/New_York"),
		// The clocks skip two of these times.
		sampleOf("timestamp_ntz", "2024-03-10 01:50:00", "2024-03-10 02:20:00", "2024-03-10 02:50:00",
			"2024-03-10 03:05:00", "2024-03-10 03:30:00").in("America/New_York"),
	}
	farTimeSamples = []sample{
		// The texts of these years have another order than the years.
		sampleOf("date", "-0002-01-01", "-0001-01-01", "0001-01-01", "10000-01-01"),
		sampleOf("timestamp_ntz", "-0002-01-01", "-0001-01-01", "0001-01-01", "10000-01-01"),
		// Databases of zones disagree on the offsets before 1980.
		sampleOf("timestamp", "1979-12-01 00:00:00Z", "1980-01-01 23:00:00Z",
			"1980-01-02 03:00:00Z", "1980-01-03 00:00:00Z").in("Europe/Amsterdam"),
	}

	numberPairSamples = []sample{
		sampleOf("integer", "-10", "-1", "0", "1", "7"),
		sampleOf("long", "-9223372036854775808", "-1", "2", "9223372036854775807"),
		sampleOf("decimal(5,2)", "-999.99", "0", "0.01", "2.5"),
	}
	floatPairSamples = []sample{
		sampleOf("double", "-Infinity", "-1", "0.0", "0.5", "Infinity", "NaN"),
		sampleOf("float", "-0.0", "0.0", "3e38", "NaN"),
	}
	otherPairSamples = []sample{
		sampleOf("string", "", "a", "a%", "b"),
		sampleOf("boolean", "false", "true"),
		sampleOf("date", "1969-12-31", "2024-01-31", "2024-02-29"),
		sampleOf("timestamp", "1969-12-31 23:59:59.5", "2024-01-31", "2024-02-29"),
	}
)

// castTerms returns the casts to each type that has an order.
func castTerms() (terms []string) {
	for kind := range schema.Unknown {
		to := schema.Type{Kind: kind}
		if kind == schema.Decimal {
			to.Precision, to.Scale = 3, 1
		}
		if !domainOf(to).unordered {
			terms = append(terms, "CAST(a AS "+to.String()+")", "TRY_CAST(a AS "+to.String()+")")
		}
	}
	return terms
}

var anyTerms = []string{
	"greatest(a, ?)", "least(a, ?)", "coalesce(a, ?)", "nullif(a, ?)", "CASE WHEN a > ? THEN a END",
	"if(a IS NULL, a, ?)", "CAST(a > ? AS INT)", "a IN (?, NULL)",
}

var numberTerms = []string{
	"a + ?", "a - ?", "? - a", "a * ?", "a / ?", "? / a", "a DIV ?", "? DIV a", "a % ?", "? % a",
	"try_add(a, ?)", "try_subtract(?, a)", "try_multiply(?, a)", "try_divide(?, a)",
	"negative(a)", "positive(a)", "abs(a)", "abs(a - 1)", "sign(a)", "rint(a)",
	"floor(a)", "floor(a, -1)", "ceil(a)", "ceil(a, 1)", "round(a)", "round(a, -1)", "bround(a, 1)",
	"width_bucket(a, 0, 5, 3)", "width_bucket(a, 5, 0, 3)", "width_bucket(1, a, 5, 3)", "timestamp_seconds(a)",
}

var integerTerms = []string{
	"~a", "shiftright(a, 1)", "shiftright(8, a)",
	"timestamp_millis(a)", "timestamp_micros(a)", "date_from_unix_date(a)",
	"date_add(DATE'2024-01-31', a)", "date_sub(DATE'2024-01-31', a)", "add_months(DATE'2024-01-31', a)",
	"timestampadd(DAY, a, TIMESTAMP'2024-01-31 00:00:00')", "left('abc', a)", "substring('cab', a, 1)",
}

var floatTerms = []string{
	"isnan(a)", "nanvl(a, 1)", "sqrt(a)", "exp(a)", "ln(a)", "pow(a, -1)", "pow(a, 3)",
	"string(-a)", "string(a * 0)", "-greatest(a, ?)", "-coalesce(a, ?)", "a + NULL",
}

var textTerms = []string{
	"substring(a, 1, 1)", "substring(a, 0, 2)", "substring(a, 2, 1)", "substring(a, -1)", "left(a, 2)", "left(a, 0)",
	"concat(?, a)", "concat(a, ?)", "startswith(a, ?)", "startswith(?, a)", "endswith(a, 'b')", "contains(a, 'b')",
	"startswith(upper(a), 'A')", "left(a, 1) LIKE 'a%'", "coalesce(a, 'b') LIKE 'a%'", "a ILIKE 'a%'",
}

var timeTerms = []string{
	"year(a)", "date_part('YEAR', a)", "date_part('YEAROFWEEK', a)", "date_part('HOUR', a)",
	"last_day(a)", "next_day(a, 'MO')", "trunc(a, 'MM')", "trunc(a, 'WEEK')", "trunc(a, 'no unit')",
	"date_trunc('MINUTE', a)", "date_trunc('HOUR', a)", "date_trunc('DAY', a)", "date_trunc('MONTH', a)",
	"date_add(a, 1)", "date_sub(a, 1)", "add_months(a, 1)", "datediff(a, ?)", "datediff(?, a)",
	"a + INTERVAL 1 HOUR", "a + INTERVAL 1 DAY", "a - INTERVAL 1 DAY", "a + INTERVAL 1 MONTH",
	"timestampadd(HOUR, 24, a)", "timestampadd(DAY, -1, a)", "timestampadd(MONTH, 1, a)",
	"timestampdiff(MINUTE, ?, a)", "timestampdiff(DAY, a, ?)", "timestampdiff(MONTH, a, ?)",
	"unix_date(a)", "unix_timestamp(a)", "unix_seconds(a)", "unix_millis(a)", "unix_micros(a)",
	"greatest(a, ?)", "a - ? > INTERVAL 1 DAY",
}

var otherNumberTerms = []string{
	"cbrt(a)", "expm1(a)", "log(2, a)", "log10(a)", "log2(a)", "log1p(a)", "a * pi()", "a * e()", "factorial(a)",
	"pmod(a, 2)", "mod(a, 2)", "try_mod(2, a)", "div(a, 2)", "hash(a)", "xxhash64(a)", "typeof(a)",
	"a & 1", "a | 1", "a ^ 1", "shiftleft(a, 31)", "shiftrightunsigned(a, 1)", "bit_count(a)", "bit_get(a, 0)",
	"nvl(a, 1)", "nullifzero(a)", "zeroifnull(a)", "decode(a, 1, 'x', 'y')",
	"equal_null(a, 1)", "isnull(a)", "isnotnull(a)", "(a > 0) = NOT (a > 1)",
	"boolean(a)", "tinyint(a)", "smallint(a)", "int(a)", "bigint(a)", "float(a)", "double(a)", "decimal(a)",
	"space(a)", "repeat('x', a)", "elt(a, 'y', 'x')", "chr(a)", "hex(a)", "bin(a)", "from_unixtime(a)",
	"make_date(2024, a, 1)", "make_timestamp(2024, a, 1, 0, 0, 0)", "make_timestamp_ntz(2024, a, 1, 0, 0, 0)",
	"try_make_timestamp(2024, a, 1, 0, 0, 0)", "try_make_timestamp_ntz(2024, a, 1, 0, 0, 0)",
	"`+`(a, 1)", "`-`(a, 1)", "`*`(a, 2)", "`/`(a, 2)", "and(a > 0, a < 2)", "or(a < 0, a > 2)", "in(a, 1, 2)",
	"TIMESTAMP'2024-01-31 00:00:00' + a * INTERVAL 1 DAY", "DATE'2024-01-31' - INTERVAL 1 YEAR / a",
	"greatest(a, -a, a + 1, a + 2, a + 3, a + 4)", "greatest(a, -a, a + 1, a + 2, a + 3, a + 4, a + 5)",

	"size(array(a))", "array_size(array(a))", "array_min(array(a, 1))", "array_max(array(a, 1))",
	"element_at(array(5, 4), a)", "try_element_at(array(5, 4), a)", "get(array(5, 4), a)", "array(5, 4)[a]",
	"array_contains(array(1), a)", "array_position(array(1), a)", "arrays_overlap(array(a), array(1))",
	"size(array_remove(array(1), a))", "size(array_compact(array(a)))", "size(array_distinct(array(a, 1)))",
	"size(array_union(array(a), array(1)))", "size(array_intersect(array(a), array(1)))",
	"size(array_except(array(a), array(1)))", "sort_array(array(a, 1))[0]", "exists(array(1), x -> x = a)",
	"map_keys(map(a, 1))[0]", "map_values(map(1, a))[0]", "map_contains_key(map(1, 2), a)",
	"struct(a, 1) < struct(1, 1)", "named_struct('x', a).x",
}

var otherTextTerms = []string{
	"upper(a)", "lower(a)", "initcap(a)", "length(a)", "octet_length(a)", "bit_length(a)", "ascii(a)",
	"right(a, 1)", "split_part(a, '-', 2)", "substring_index(a, '-', -1)", "overlay(a, 'x', 1)",
	"trim(a)", "ltrim(a)", "rtrim(a)", "btrim(a, 'a')", "lpad(a, 3, 'x')", "rpad(a, 3, 'x')",
	"concat_ws('-', a, 'x')", "replace(a, '1', 'x')", "translate(a, '1', 'x')", "reverse(a)", "quote(a)",
	"instr(a, '1')", "locate('1', a)", "find_in_set(a, '10,x')", "levenshtein(a, '10')", "soundex(a)",
	"binary(a)", "unhex(a)", "conv(a, 10, 2)", "base64(a)", "unbase64(a)",
	"url_encode(a)", "url_decode(a)", "try_url_decode(a)",
	"is_valid_utf8(a)", "validate_utf8(a)", "try_validate_utf8(a)", "make_valid_utf8(a)",
	"md5(a)", "sha1(a)", "sha2(a, 256)", "crc32(a)", "luhn_check(a)", "like(a, '1%')", "ilike(a, 'A%')",
	"regexp_like(a, '^1')", "regexp_count(a, '1')", "regexp_instr(a, '1')", "regexp_substr(a, '1')",
	"regexp_extract(a, '1', 0)", "regexp_replace(a, '1', 'x')", "array_join(split(a, '-'), '')",
	"get_json_object(a, '$')", "concat_ws('x', split(a, '-'))",
	"date(a)", "to_date(a, 'yyyy-MM-dd')", "try_to_date(a)",
	"timestamp(a)", "to_timestamp(a, 'yyyy-MM-dd')", "try_to_timestamp(a)", "to_timestamp_ntz(a)",
}

var otherTimeTerms = []string{
	"quarter(a)", "month(a)", "dayofmonth(a)", "dayofyear(a)", "dayofweek(a)", "weekday(a)", "weekofyear(a)",
	"dayname(a)", "monthname(a)", "hour(a)", "minute(a)", "second(a)", "date_format(a, 'MM')", "months_between(a, ?)",
	"from_utc_timestamp(a, 'Asia/Tokyo')", "to_utc_timestamp(a, 'Asia/Tokyo')",
	"convert_timezone('UTC', 'Asia/Tokyo', a)",
	"a < current_date()", "a < current_timestamp()", "a < localtimestamp()",
}

var anyPairTerms = []string{
	"a = b", "a <> b", "a < b", "a <= b", "a > b", "a >= b", "a <=> b",
	"a IN (b, ?)", "a IN (b, NULL)", "a IN (b, nullif(a, b))", "a < b OR a IS NULL", "a <= b AND NOT a = b",
	"coalesce(a, b)", "nvl2(a, b, a)", "if(a < b, a, b)", "greatest(a, b)",
}

var numberPairTerms = []string{
	"a + b", "a - b", "a * b", "a / b", "a DIV b", "a % b", "try_add(a, b)", "try_divide(a, b)", "abs(a - b)",
	"coalesce(a, b) + 1", "1 - coalesce(a, b)", "-coalesce(a, b)", "abs(coalesce(a, b))",
}

var otherPairTerms = []string{"concat(a, b)", "startswith(a, b)", "a LIKE b", "datediff(a, b)"}

// accepted returns the expressions of some terms that Spark accepts for the world's columns.
func (w *world) accepted(terms ...string) (accepted []predicate.Expr) {
	for _, term := range terms {
		for _, e := range w.fill(term) {
			if _, err := predicate.BindValue(e, w.table, w.session); err == nil {
				accepted = append(accepted, e)
			}
		}
	}
	return accepted
}

// A new function, operator, kind of node or type fails this test until a family has it.
func TestWorldsHaveTheWholeLanguage(t *testing.T) {
	used := map[string]bool{"node Batch": true} // no text has one, but many alternatives become one
	for _, f := range families {
		unused := slices.Clone(f.terms)
		for _, s := range f.samples {
			w := newWorld(t, slices.Repeat([]sample{s.as(inPartition)}, f.columns)...)
			used["type "+w.columns[0].Type.Kind.String()] = true
			unused = slices.DeleteFunc(unused, func(term string) bool { return w.noteTerm(used, term) })
		}
	}
	for _, f := range families {
		for _, term := range f.terms {
			if !used["term "+term] {
				t.Errorf("%s has no value for any row", term)
			}
		}
	}
	for _, part := range language(t) {
		if !used[part] {
			t.Errorf("no family has the %s", part)
		}
	}
}

// noteTerm adds the parts of a term to a set. It returns false if no row has a result for the term.
func (w *world) noteTerm(used map[string]bool, term string) bool {
	for _, e := range w.accepted(term) {
		bound := w.bind(e, w.session)
		hasResult := func(row worldRow) bool { return !row[0].Null && w.resultsOf(bound, row) != nil }
		if slices.ContainsFunc(w.rows, hasResult) {
			outermost, _, _ := strings.Cut(term, "(")
			used["function "+outermost] = true // the parser turns some calls into casts
			used["term "+term] = true
			noteParts(used, e)
			noteParts(used, bound)
			return true
		}
	}
	return false
}

func noteParts(used map[string]bool, e predicate.Expr) {
	used["node "+reflect.TypeOf(forStatistics(e)).Elem().Name()] = true
	switch e := e.(type) {
	case *predicate.Compare:
		used["operator "+e.Op.String()] = true
	case *predicate.Arith:
		used["operator "+e.Op.String()] = true
	case *predicate.Call:
		if f, ok := predicate.Lookup(e.Name); ok {
			used["function "+f.Name] = true
		}
		if f := e.Fn; f != nil && f.Monotonic != nil && f.Monotonic(e.Args) != monotone.Unordered {
			used["monotonic form of "+f.Name] = true
		}
	}
	for _, child := range e.Children() {
		noteParts(used, child)
	}
}

// language returns all parts of expressions. Package predicate exports no list of them, so they come from its source.
func language(t *testing.T) (parts []string) {
	paths, err := filepath.Glob("../predicate/*.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for n := range ast.Preorder(file) {
			parts = append(parts, declaredBy(n)...)
		}
	}
	for _, known := range []string{"node Case", "operator <=>", "operator %", "monotonic form of year"} {
		if !slices.Contains(parts, known) {
			t.Fatalf("the %s wasn't found in the source", known)
		}
	}
	for kind := range schema.Unknown {
		if !domainOf(schema.Type{Kind: kind, Precision: 1}).unordered {
			parts = append(parts, "type "+kind.String())
		}
	}
	slices.Sort(parts)
	return slices.Compact(parts)
}

// declaredBy returns the parts of expressions that a node of Go source declares.
func declaredBy(n ast.Node) (parts []string) {
	switch n := n.(type) {
	case *ast.BasicLit:
		f, ok := predicate.Lookup(strings.Trim(n.Value, `"`))
		if ok && (f.Eval != nil || f.Rewrite != nil) {
			parts = append(parts, "function "+f.Name)
		}
		if ok && f.Monotonic != nil {
			parts = append(parts, "monotonic form of "+f.Name)
		}
	case *ast.FuncDecl:
		if n.Name.Name == "Children" {
			receiver := n.Recv.List[0].Type.(*ast.StarExpr)
			parts = append(parts, "node "+fmt.Sprint(receiver.X))
		}
	case *ast.GenDecl:
		if n.Tok != token.CONST {
			break
		}
		for i := range n.Specs {
			switch fmt.Sprint(n.Specs[0].(*ast.ValueSpec).Type) {
			case "CompareOp":
				parts = append(parts, "operator "+predicate.CompareOp(i).String())
			case "ArithOp":
				parts = append(parts, "operator "+predicate.ArithOp(i).String())
			}
		}
	}
	return parts
}
