package predicate

import (
	"time"

	"github.com/deltaskip/deltaskip/internal/value/monotone"
	"github.com/deltaskip/deltaskip/schema"
)

// Env is what evaluation depends on besides the row.
type Env struct {
	// Zone is the time zone of the session; nil means unknown. If it is unknown, an expression that depends on it can
	// have any value that it has in some zone. For example, TIMESTAMP '2026-01-31 12:00:00' can be any instant within
	// 18 hours of that time in UTC.
	Zone *time.Location
	// Now is the time of the query, for current_date, current_timestamp and now. If it is zero, these functions are
	// opaque.
	Now time.Time
	// Since is set if the exact time of the query is unknown. The query ran at some time from Since to Now.
	Since time.Time
	// Alias is the name of the table in the query, such as t in t.site. Names qualified by it refer to columns of the
	// table, in any letter case.
	Alias string
	// Joined is true if the query uses other tables, too, such as the source of a MERGE. A qualified name then refers
	// to another table and is opaque, unless the qualifier is Alias or a struct column. If Joined is false, such a name
	// is an error.
	Joined bool
}

// A Function is a scalar function of Spark with ANSI semantics. It is rewritten to other nodes (Rewrite), evaluated
// (Eval), or not supported (reason).
type Function struct {
	Name string // lower case; an alias is another name for the same function

	// Rewrite expresses a call by other nodes. For example, coalesce becomes a Case, which evaluates its branches
	// lazily. The arguments are as parsed. The result is bound in place of the call. If the result is nil, the call is
	// evaluated by Eval.
	Rewrite func(args []Expr) (Expr, error)

	// resolve checks the bound and folded arguments. It returns the types to which they are cast, and the type of the
	// result. It returns a [*BindError] if Spark rejects the call, and an [*UnsupportedError] if the call must become
	// Opaque.
	resolve func(args []Expr) (params []schema.Type, result schema.Type, err error)
	// Eval computes the result. The arguments have the types that resolve returned. An [*EvalError] is an ANSI runtime
	// error. An [*UnsupportedError] means that Spark may return a result that this engine can't compute.
	Eval func(env *Env, args []Value, result schema.Type) (Value, error)
	// NullIn means that the result is NULL if any argument is NULL. Eval is then never called with a NULL.
	NullIn bool
	// lastFirst means that Spark evaluates the arguments from right to left. With NullIn, the order decides whether a
	// NULL argument prevents the error of another one.
	lastFirst bool
	// lazy is set if Spark doesn't always evaluate all arguments. Given a bound call, it returns a node with bound
	// operands that skips the same arguments. That is the call itself if skipping them changes nothing.
	lazy func(call *Call) Expr
	// Monotonic, if set, returns how the result changes when one argument varies and all others are literals. The
	// direction holds between any two values for which Eval neither fails nor returns NULL. It does not apply to NULL
	// and NaN, whatever their results.
	Monotonic func(args []Expr) monotone.Direction
	// Disorder, if set, returns by how much two results may violate that order, in units of Value.I. For example, the
	// last hour of January 30 plus one month is later than the first hour of January 31 plus one month. offsetChanges
	// is true if the UTC offset of the time zone changes at any time.
	Disorder func(args []Expr, offsetChanges bool) int64
	// Zoned means that the result depends on Env.Zone. It is then monotonic only while the UTC offset is constant.
	Zoned   bool
	offset  offsetEffect // how the offset affects the result of a Zoned function
	named   bool         // an argument is the name of a time zone
	lambda  string       // SQL of the lambda that follows the first argument; see binder.lambda
	viaText bool         // Rewrite returns a cast, which goes through a string if the types allow no direct one
	clock   bool         // depends on Env.Now if called without arguments
	// Inexact means that the result is a double, and that Spark's result may differ from that of Eval by up to
	// [javamath.Slack]. Equality with such a result proves nothing, and calls are not folded to literals.
	Inexact bool
	// Random means that each call of Eval returns another value, as for uuid(). Only [BindValue] binds such calls.
	Random bool

	// reason is set for functions that Spark supports and this engine doesn't. It explains to users why a call becomes
	// Opaque. resolve may still be set, to determine the type of the call.
	reason string
	// volatile functions depend on more than their arguments and Env, such as rand and input_file_name. They have
	// a reason.
	volatile bool
	// present means that the result is never NULL.
	present bool
	// Rejected is the error class for functions that a WHERE clause can't use: aggregates, generators and window
	// functions. Binding fails with this class.
	Rejected string
}

// A BindError explains why Spark would reject an expression for this table schema.
type BindError struct {
	Class   string // Spark's error class, such as UNRESOLVED_COLUMN
	Message string
}

func (e *BindError) Error() string { return "[" + e.Class + "] " + e.Message }

// An UnsupportedError means that an expression is valid in Spark, but this engine can't evaluate it. [Bind] never
// returns it, but makes the expression Opaque. If evaluation returns it, the result is unknown and any value is
// possible.
type UnsupportedError struct {
	Reason string // explanation for users
}

func (e *UnsupportedError) Error() string { return "not evaluated: " + e.Reason }
