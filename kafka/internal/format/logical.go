package format

import (
	"encoding/base64"
	"errors"
	"fmt"
	"math/big"
	"strconv"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/tidwall/gjson"
)

// A logical is a meaning that a schema gives to a number, a string or a struct.
type logical struct {
	arrow    arrow.DataType                                                // nil for a decimal: its parameters decide
	convert  func(t *dataType, dst []byte, v gjson.Result) ([]byte, error) // nil if the value stays as it is
	infinite func(v gjson.Result) (sign int)                               // nil if the type has no infinity
}

var (
	instant   = &arrow.TimestampType{Unit: arrow.Microsecond, TimeZone: "UTC"}
	localTime = &arrow.TimestampType{Unit: arrow.Microsecond}

	date    = sinceEpoch(arrow.FixedWidthTypes.Date32, time.DateOnly, fromDays)
	decimal = logical{convert: convertDecimal}
)

// logicals has the logical types by their names in Avro, Kafka Connect and Debezium. Others, such as times of day and
// UUIDs, are stored as the numbers or strings that they are in the message.
var logicals = map[string]logical{
	"date":                                    date,
	"org.apache.kafka.connect.data.Date":      date,
	"io.debezium.time.Date":                   date,
	"timestamp-millis":                        sinceEpoch(instant, time.RFC3339Nano, time.UnixMilli),
	"timestamp-micros":                        sinceEpoch(instant, time.RFC3339Nano, time.UnixMicro),
	"timestamp-nanos":                         sinceEpoch(instant, time.RFC3339Nano, fromNanos),
	"org.apache.kafka.connect.data.Timestamp": sinceEpoch(instant, time.RFC3339Nano, time.UnixMilli),
	"local-timestamp-millis":                  sinceEpoch(localTime, localLayout, time.UnixMilli),
	"local-timestamp-micros":                  sinceEpoch(localTime, localLayout, time.UnixMicro),
	"local-timestamp-nanos":                   sinceEpoch(localTime, localLayout, fromNanos),
	"io.debezium.time.Timestamp":              sinceEpoch(localTime, localLayout, time.UnixMilli),
	"io.debezium.time.MicroTimestamp":         sinceEpoch(localTime, localLayout, time.UnixMicro),
	"io.debezium.time.NanoTimestamp":          sinceEpoch(localTime, localLayout, fromNanos),
	"io.debezium.time.ZonedTimestamp":         {instant, nil, infiniteText},
	"io.debezium.time.IsoDate":                {arrow.FixedWidthTypes.Date32, withoutZone, infiniteText},
	"io.debezium.time.IsoTimestamp":           {localTime, withoutZone, infiniteText},
	"decimal":                                 decimal,
	"org.apache.kafka.connect.data.Decimal":   decimal,
	"io.debezium.data.VariableScaleDecimal":   {arrow.BinaryTypes.String, convertDecimal, nil},
}

const localLayout = "2006-01-02T15:04:05.999999999"

func fromDays(n int64) time.Time {
	const limit = 1 << 32 // far outside the years 0 to 9999, and small enough for the product
	return time.Unix(min(max(n, -limit), limit)*24*60*60, 0)
}

func fromNanos(n int64) time.Time { return time.Unix(0, n) }

// sinceEpoch returns the logical type of a number that counts from 1970.
func sinceEpoch(column arrow.DataType, layout string, toTime func(int64) time.Time) logical {
	convert := func(_ *dataType, dst []byte, v gjson.Result) ([]byte, error) {
		n, err := strconv.ParseInt(v.Raw, 10, 64)
		at := toTime(n).UTC()
		if err != nil || at.Year() < 0 || at.Year() > 9999 {
			return nil, fmt.Errorf("%.40s is not a time in the years 0 to 9999", v.Raw)
		}
		dst = append(dst, '"')
		dst = at.AppendFormat(dst, layout)
		return append(dst, '"'), nil
	}
	if column.ID() == arrow.DATE32 {
		return logical{column, convert, infiniteDays}
	}
	return logical{column, convert, infiniteTicks}
}

// withoutZone removes the Z that Debezium appends to dates and local times.
func withoutZone(_ *dataType, dst []byte, v gjson.Result) ([]byte, error) {
	return gjson.AppendJSONString(dst, strings.TrimSuffix(v.String(), "Z")), nil
}

// These limits keep a short message from becoming a long number.
const (
	MaxScale         = 16383 // as in PostgreSQL
	maxUnscaledBytes = 64 << 10
)

// convertDecimal appends a decimal as a string. Its unscaled value is a big-endian two's complement in base64.
func convertDecimal(t *dataType, dst []byte, v gjson.Result) ([]byte, error) {
	if v.Type == gjson.Number { // decimal.format=NUMERIC
		return gjson.AppendJSONString(dst, v.Raw), nil
	}
	encoded := v.Str
	scale := int64(t.scale)
	if v.IsObject() && v.Get("scale").Exists() { // each value has its own scale
		encoded = v.Get("value").Str
		scale = v.Get("scale").Int()
	}
	raw, err := base64.StdEncoding.DecodeString(encoded)
	if err != nil || len(raw) == 0 || len(raw) > maxUnscaledBytes || scale > MaxScale || scale < -MaxScale {
		return nil, errors.New("the value is not a decimal in base64")
	}
	dst = append(dst, '"')
	magnitude := new(big.Int).SetBytes(raw)
	if raw[0]&0x80 != 0 { // negative: n bytes stand for their unsigned value minus 256^n
		modulus := new(big.Int).Lsh(big.NewInt(1), uint(8*len(raw)))
		magnitude.Sub(modulus, magnitude)
		dst = append(dst, '-')
	}
	dst = append(dst, placePoint(magnitude.String(), int(scale))...)
	return append(dst, '"'), nil
}

// placePoint divides digits by 10 to the power of scale: "5" becomes "0.05" with the scale 2, and "500" with -2.
func placePoint(digits string, scale int) string {
	if scale <= 0 {
		return digits + strings.Repeat("0", -scale)
	}
	if missing := scale + 1 - len(digits); missing > 0 {
		digits = strings.Repeat("0", missing) + digits
	}
	point := len(digits) - scale
	return digits[:point] + "." + digits[point:]
}
