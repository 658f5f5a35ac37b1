package predicate

import (
	"strings"

	"github.com/deltaskip/deltaskip/schema"
)

// This file lists Spark functions that this engine does not evaluate.

// opaqueResults has the result types of functions whose result type does not depend on the arguments. The type is
// enough to reject filters and comparisons that Spark rejects.
var opaqueResults = func() map[string]schema.Kind {
	results := map[string]schema.Kind{}
	for k, names := range map[schema.Kind]string{
		schema.Boolean: "exists forall is_variant_null xpath_boolean",
		schema.Short:   "xpath_short",
		schema.Integer: "json_array_length xpath_int",
		schema.Long:    "bitmap_bit_position bitmap_bucket_number bitmap_count hll_sketch_estimate xpath_long",
		schema.Float:   "xpath_float",
		schema.Double: `acos acosh asin asinh atan atan2 atanh cos cosh cot csc degrees hypot radians sec sin sinh
			tan tanh xpath_double xpath_number`,
		schema.String: `format_number format_string mask parse_url printf schema_of_csv
			schema_of_json schema_of_variant schema_of_xml to_char to_csv to_json to_varchar to_xml try_parse_url
			xpath_string`,
		schema.Binary: "aes_decrypt aes_encrypt encode hll_union to_binary try_aes_decrypt try_to_binary",
	} {
		for name := range strings.FieldsSeq(names) {
			results[name] = k
		}
	}
	return results
}()

func opaqueFunctions() []Function {
	var functions []Function
	add := func(names string, f Function) {
		for name := range strings.FieldsSeq(names) {
			f.Name = name
			functions = append(functions, f)
		}
	}
	typed := func(k schema.Kind) resolveFunc {
		return func([]Expr) ([]schema.Type, schema.Type, error) { return nil, schema.Type{Kind: k}, nil }
	}

	volatile := Function{reason: "its value may differ from row to row and from run to run", volatile: true}
	for k, names := range map[schema.Kind]string{
		schema.Double:  "rand random randn",
		schema.String:  "uuid randstr",
		schema.Long:    "monotonically_increasing_id input_file_block_start input_file_block_length",
		schema.Integer: "spark_partition_id",
		schema.Invalid: "shuffle uniform java_method reflect try_reflect",
	} {
		volatile.resolve, volatile.present = typed(k), k != schema.Invalid
		add(names, volatile)
	}
	volatile.present = true
	volatile.reason, volatile.resolve = "the file that a row is read from is known to the reader only",
		typed(schema.String)
	add("input_file_name", volatile)
	volatile.present = false
	volatile.reason = "it depends on the session that runs the query"
	add("current_user session_user user current_catalog current_database current_schema current_timezone version",
		volatile)
	volatile.resolve = nil
	add("current_time", volatile)
	volatile.reason, volatile.resolve = "it raises errors", typed(schema.Void)
	add("assert_true raise_error", volatile)

	for reason, names := range map[string]string{
		"this function of arrays and maps is not evaluated": `array_append array_insert array_prepend array_repeat
			array_sort arrays_zip flatten map_concat map_entries map_from_arrays map_from_entries regexp_extract_all
			sentences sequence slice str_to_map`,
		"this call with a lambda is " +
			"not evaluated": `aggregate exists filter forall map_filter map_zip_with reduce transform
			transform_keys transform_values zip_with`,
		"documents inside values are not read": `from_avro from_csv from_json from_protobuf from_xml
			json_array_length json_object_keys schema_of_avro schema_of_csv schema_of_json schema_of_xml to_avro
			to_csv to_json to_protobuf to_xml xpath xpath_boolean xpath_double xpath_float xpath_int xpath_long
			xpath_number xpath_short xpath_string`,
		"variants are not evaluated": `is_variant_null parse_json schema_of_variant to_variant_object try_parse_json
			try_variant_get variant_get`,
		"sketches and bitmaps are " +
			"not evaluated": `approx_top_k_estimate bitmap_bit_position bitmap_bucket_number bitmap_count
			hll_sketch_estimate hll_union kll_sketch_get_n_bigint kll_sketch_get_n_double kll_sketch_get_n_float
			kll_sketch_get_quantile_bigint kll_sketch_get_quantile_double kll_sketch_get_quantile_float
			kll_sketch_get_rank_bigint kll_sketch_get_rank_double kll_sketch_get_rank_float kll_sketch_merge_bigint
			kll_sketch_merge_double kll_sketch_merge_float kll_sketch_to_string_bigint kll_sketch_to_string_double
			kll_sketch_to_string_float theta_difference theta_intersection theta_sketch_estimate theta_union`,
		"encryption is not evaluated": "aes_decrypt aes_encrypt try_aes_decrypt",
		"trigonometry is " +
			"not evaluated": `acos acosh asin asinh atan atan2 atanh cos cosh cot csc degrees hypot radians sec sin
			sinh tan tanh`,
		"geography is not evaluated": "st_asbinary st_geogfromwkb st_geomfromwkb st_setsrid st_srid",
		"formats of numbers, character sets and URLs are " +
			"not evaluated": `encode format_number format_string mask parse_url printf
			to_binary to_char to_number to_varchar try_parse_url try_to_binary try_to_number`,
		"intervals and times of day are " +
			"not evaluated": `make_dt_interval make_interval make_time make_ym_interval time time_diff
			time_trunc to_time try_make_interval try_to_time`,
		"time windows are not evaluated": "session_window window window_time",
	} {
		for name := range strings.FieldsSeq(names) {
			add(name, Function{reason: reason, resolve: typed(opaqueResults[name])})
		}
	}

	for class, names := range map[string]string{
		"INVALID_WHERE_CONDI" +
			"TION": `any any_value approx_count_distinct approx_percentile approx_top_k approx_top_k_accumulate
			approx_top_k_combine array_agg avg bit_and bit_or bit_xor bitmap_and_agg bitmap_construct_agg
			bitmap_or_agg bool_and bool_or collect_list collect_set corr count count_if count_min_sketch covar_pop
			covar_samp every first first_value histogram_numeric hll_sketch_agg hll_union_agg kll_sketch_agg_bigint
			kll_sketch_agg_double kll_sketch_agg_float kurtosis last last_value listagg max max_by mean median min
			min_by mode percentile percentile_approx percentile_cont percentile_disc regr_avgx regr_avgy regr_count
			regr_intercept regr_r2 regr_slope regr_sxx regr_sxy regr_syy schema_of_variant_agg skewness some std
			stddev stddev_pop stddev_samp string_agg sum theta_intersection_agg theta_sketch_agg theta_union_agg
			try_avg try_sum var_pop var_samp variance`,
		"UNSUPPORTED_GENERATOR.OUTSIDE_SE" +
			"LECT": `explode explode_outer inline inline_outer json_tuple posexplode posexplode_outer
			stack`,
		"WINDOW_FUNCTION_WITHOUT_OVER_CLAUSE": `cume_dist dense_rank lag lead nth_value ntile percent_rank rank ` +
			`row_number`,
		"UNSUPPORTED_GROUPING_EXPRESSION": "grouping grouping_id",
		"UNRESOLVED_ROUTINE": "collations python_worker_logs range sql_keywords variant_explode " +
			"variant_explode_outer",
	} {
		add(names, Function{Rejected: class, reason: "it is not for filters"})
	}
	return functions
}
