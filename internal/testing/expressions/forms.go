// Package expressions has each operator and function of SQL on each type, with values for their columns. It serves the
// tests and benchmarks of the evaluator on columns.
package expressions

import (
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// A form is SQL with holes, such as $n. The letter of a hole is a class of types. $x is any class, but the same one in
// the whole form.
var hole = regexp.MustCompile(`\$[a-z]`)

// classes has the columns of each class. Each has a twin, whose name ends in 2.
var classes = map[byte][]string{
	'n': {"i", "l", "by", "sh", "f", "d", "e", "e0", "big", "fine"},
	'i': {"i", "l", "by", "sh"},
	'r': {"d", "f"},
	'k': {"small"},
	's': {"s", "u"},
	'v': {"digits"},
	'w': {"stamp"},
	'y': {"bin"},
	'd': {"dt"},
	't': {"ts", "tn"},
	'b': {"bo"},
}

// anyClass has the classes of $x.
const anyClass = "nsydtb"

// forms are separated by semicolons, and listed by the class of their result.
var forms = map[byte]string{
	'n': `$n + $n; $n - $n; $n * $n; $n / $n; $n % $n; $n + 1; $n * 1.1; 100 - $n; $n / 3; $n % 10; -$n; +$n; abs($n);
		try_add($n, $n); try_subtract($n, $n); try_multiply($n, $n); try_divide($n, $k); try_mod($n, $k);
		pmod($n, 7); pmod($n, $n); round($n); round($n, 1); round($n, 3); round($n, -1); bround($n); bround($n, 1);
		bround($n, -2); ceil($n); floor($n); ceil($n, 1); floor($n, -1);
		cast($n AS decimal(12,2)); cast($n AS decimal(18,0)); cast($n AS decimal(38,18)); try_cast($n AS decimal(5,1));
		cast($v AS decimal(20,3)); try_cast($s AS decimal(9,2)); cast($b AS decimal(3,1)); date_part('second', $t)`,
	'i': `$n DIV $n; $i DIV 7; $i & $i; $i | $i; $i ^ $i; ~$i; shiftleft($i, $k); shiftright($i, 2); shiftright($i, $k);
		shiftrightunsigned($i, $k); bit_count($i); bit_get($i, 3); factorial($k); width_bucket($r, 0, 100, 10);
		cast($n AS int); cast($n AS bigint); try_cast($n AS smallint); try_cast($n AS tinyint); cast($b AS int);
		cast(cast($i AS string) AS bigint); try_cast($v AS int); try_cast($s AS int); cast($t AS bigint);
		hash($x); xxhash64($x, $x); crc32($s); octet_length($s); bit_length($y); ascii($s); unix_date($d);
		datediff($d, $d); datediff($d, DATE '2020-01-01'); unix_timestamp($t); unix_timestamp($w); unix_seconds($t);
		unix_millis($t); unix_micros($t); timestampdiff(DAY, $t, $t); timestampdiff(MONTH, $t, $t);
		timestampdiff(MONTH, $t, TIMESTAMP '2020-03-31 12:00:00'); year($d); year($t); date_part('yearofweek', $d);
		dayofyear($d); weekofyear($d); minute($t); second($t); date_part('minute', $t)`,
	'k': `length($s); length($y); instr($s, 'e'); instr($s, $s); instr($s, 'e', $k);
		locate('e', $s); locate('e', $s, $k);
		find_in_set($s, 'a,the'); levenshtein($s, $s); regexp_count($s, 'e+'); regexp_instr($s, 'e+');
		month($d); quarter($d); dayofmonth($d); dayofweek($d); weekday($d); date_part('dow_iso', $d); hour($t)`,
	'r': `sign($n); rint($r); sqrt(abs($r)); cbrt($r); exp($k); expm1($k); ln($r); log($r); log(2, $r); log2($r);
		log10($r); log1p(abs($r)); pow($r, 2); pow($r, $k); pow(abs($r), 0.3); nanvl($r, $r); nanvl($r, 1);
		cast($n AS double); cast($n AS float); cast($v AS double); cast($v AS float); try_cast($s AS double);
		cast($b AS double); months_between($t, $t)`,
	's': `upper($s); lower($s); initcap($s); substring($s, 2, 3); substring($s, 1, 2); substring($s, $k);
		substring($s, $k, $k); left($s, 3); left($s, $k); right($s, $k); trim($s); ltrim($s); rtrim($s);
		trim('te', $s); ltrim($s, $s); rtrim('é ', $s); btrim($s, 'a '); lpad($s, 30); lpad($s, $k, 'xé');
		rpad($s, 30, $s); repeat($s, $k); space($k); reverse($s); concat($s, $s); concat('p', $s);
		$s || '-' || $s || $s || $s || $s || $s || $s; concat($s, $s, $s, $s, $s, $s, $s); concat_ws('-', $s, $s);
		concat_ws($s, $s, 'x'); replace($s, 'e', 'EE'); replace($s, $s); translate($s, 'aeaz', 'AE');
		translate($s, 'ae', chr(0));
		translate($s, 'é', 'e'); split_part($s, ' ', 2); split_part($s, 'e', -1); split_part($s, $s, $k);
		substring_index($s, ' ', $k); overlay($s, 'x', 2, 1); elt(2, $s, $s); chr($i); hex($i); hex($s); bin($i);
		conv(cast($i AS string), 10, 16); base64($y); url_encode($s); url_decode($s); soundex($s); quote($s); md5($s);
		sha1($s); sha2($s, 256); sha2($s, 512); regexp_extract($s, '(t[a-z]+)', 1); regexp_replace($s, 'e+', 'E');
		regexp_substr($s, 't[a-z]'); cast($x AS string); ch; dayname($d); monthname($d);
		date_format($t, 'yyyy-MM-dd'); date_format($t, 'EEE d MMMM yy h:mm:ss.SSS a XXX'); from_unixtime($i);
		from_unixtime($i, 'HH:mm')`,
	'v': `cast($n AS string)`,
	'w': `cast($d AS string); cast($t AS string)`,
	'y': `cast($s AS binary); concat($y, $y); substring($y, $k, 2); unhex(hex($s)); unbase64(base64($y));
		reverse($y)`,
	'd': `date_add($d, $k); date_sub($d, $k); $d + 30; $d - INTERVAL 1 MONTH; add_months($d, $k); last_day($d);
		next_day($d, 'Tue'); trunc($d, 'month'); trunc($d, 'week'); trunc($d, 'year'); cast($t AS date);
		cast($w AS date); to_date(left($w, 10), 'yyyy-MM-dd'); make_date(2020, month($d), 28); make_date($i, $k, $k);
		date_from_unix_date($k)`,
	't': `cast($d AS timestamp); cast($d AS timestamp_ntz); cast($t AS timestamp); cast($t AS timestamp_ntz);
		cast($w AS timestamp); cast($w AS timestamp_ntz); cast($i AS timestamp); date_trunc('hour', $t);
		date_trunc('day', $t); date_trunc('month', $t); $t + INTERVAL 90 MINUTES; $t - INTERVAL 1 MONTH;
		timestampadd(DAY, $k, $t); timestamp_seconds($i); timestamp_millis($i); timestamp_micros($i);
		from_utc_timestamp($t, 'Europe/Amsterdam'); to_utc_timestamp($t, 'America/New_York');
		convert_timezone('UTC', 'Asia/Tokyo', $t); make_timestamp(2020, 3, 8, hour($t), 30, 0);
		to_timestamp($w, 'yyyy-MM-dd HH:mm:ss')`,
	'b': `$x < $x; $x <= $x; $x > $x; $x >= $x; $x = $x; $x <> $x; $x <=> $x; $x BETWEEN $x AND $x; $x IS NULL;
		$x IN ($x, $x); $x IN ($x, NULL); $n IN (1, 2, 3, 5, 8, 13, 100); $n IN (0, 0.5, 1e20BD, $n, NULL);
		$r IN (1, double('NaN'), double('-Infinity')); $s IN ('a', 'the', 'é'); $b IN (true, $b); $b IN (false, NULL);
		$b AND $b; $b OR $b; $b AND $b OR $b; NOT $b; $b IS TRUE; cast($n AS boolean); cast(string($b) AS boolean);
		$s LIKE '%the%'; $s LIKE '%t%e_ %'; $s LIKE 'th%'; $s LIKE 'a%e'; $s LIKE '%s'; $s LIKE 'the'; $s LIKE '%';
		$s LIKE $s; $s ILIKE '%THÉ%'; $s RLIKE 'th[a-z]+'; startswith($s, 'a'); startswith($s, $s); endswith($s, 'e');
		contains($s, 'the'); contains($y, $y); isnan($r); luhn_check($v); is_valid_utf8($s);
		$d - $d > INTERVAL 3 DAYS; $t - $t <= INTERVAL 1 HOUR; $d - $d <=> $d - $d;
		$t < TIMESTAMP '2020-06-01 00:00:00'`,
	'x': `CASE WHEN $b THEN $x ELSE $x END; CASE WHEN $b THEN $x WHEN $b THEN $x END; coalesce($x, $x); nullif($x, $x);
		nvl2($x, $x, $x); greatest($x, $x); least($x, $x, $x); greatest($x, ?); least(?, $x)`,
}

// constants stand for the ? of a form, by the class of its $x.
var constants = map[byte]string{
	'n': "2", 's': "'b'", 'y': "X'62'", 'd': "DATE '2020-03-01'", 't': "TIMESTAMP '2020-03-01 00:00:00'", 'b': "true",
}

// byClass has the forms by the class of their result, without $x.
var byClass = func() map[byte][]string {
	all := map[byte][]string{}
	for _, result := range []byte("nikrsvwydtbx") {
		for form := range strings.SplitSeq(forms[result], ";") {
			form = strings.TrimSpace(form)
			if !strings.Contains(form, "$x") {
				all[result] = append(all[result], form)
				continue
			}
			for _, class := range []byte(anyClass) {
				of := result
				if of == 'x' {
					of = class
				}
				typed := strings.NewReplacer("$x", "$"+string(class), "?", constants[class])
				all[of] = append(all[of], typed.Replace(form))
			}
		}
	}
	return all
}()

const allClasses = "nikrsvwydtb"

// Each returns each form on each type of its first hole, as far as Spark accepts it. Its holes are columns and their
// twins in turn.
func Each() (all []string) {
	for _, class := range []byte(allClasses) {
		for _, form := range byClass[class] {
			first := hole.FindString(form + "$s")[1]
			for variant := range classes[first] {
				count := 0
				sql := hole.ReplaceAllStringFunc(form, func(h string) string {
					columns := classes[h[1]]
					count++
					return columns[variant%len(columns)] + []string{"2", ""}[count%2]
				})
				if _, ok := Bind(sql, predicate.Env{Zone: time.UTC}); ok && !slices.Contains(all, sql) {
					all = append(all, sql)
				}
			}
		}
	}
	return all
}

// Draw returns a random expression of any type, nested up to a depth. Spark may reject it.
func Draw(rng *rand.Rand, depth int) string {
	const results = "bbbnnnirsdt" + allClasses
	return compose(rng, results[rng.IntN(len(results))], depth)
}

func pick[T any](rng *rand.Rand, list []T) T { return list[rng.IntN(len(list))] }

func compose(rng *rand.Rand, class byte, depth int) string {
	return hole.ReplaceAllStringFunc(pick(rng, byClass[class]), func(h string) string {
		class := h[1]
		name := pick(rng, classes[class]) + pick(rng, []string{"", "2"})
		switch choice := rng.IntN(20); {
		case choice < 2:
			c := Column(name)
			return "cast(" + Value(rng, c, Wild).SQL() + " AS " + c.Type.String() + ")"
		case choice == 2 && class == 'n':
			return pick(rng, []string{"rand()", "size(arr)", "NULL"})
		case choice < 10 || depth <= 1:
			return name
		case class == 'n':
			class = pick(rng, []byte("nnnirk"))
		}
		return "(" + compose(rng, class, depth-1) + ")"
	})
}

// Bind binds an expression to the [Table]. It returns false if Spark rejects it.
func Bind(sql string, env predicate.Env) (predicate.Expr, bool) {
	e, err := predicate.Parse(sql, predicate.ParseOptions{})
	if err != nil {
		panic(sql + ": " + err.Error())
	}
	e, err = predicate.BindValue(e, Table, env)
	return e, err == nil && e.Type().Kind != schema.Invalid
}

// Name returns the name of a benchmark for some SQL. A slash would begin another level.
func Name(sql string) string { return "sql=" + strings.NewReplacer(" ", "", "/", "÷").Replace(sql) }
