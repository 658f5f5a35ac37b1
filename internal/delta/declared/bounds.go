package declared

import (
	"encoding/base64"
	"fmt"
	"hash/crc32"
	"path"
	"strings"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/schema"
)

// boundsTag begins the name of a tag of an add action. The physical name of a column follows. Its value is
// "MIN:MAX:CHECK": the bounds of the column in Base64, and a checksum.
//
// Answers depend on this tag, as they do on statistics. Another engine might copy tags to a file with other rows. So
// the checksum covers the name and the size of the file, and a tag counts only in the file that it was made for.
const boundsTag = "deltaskip.bounds."

// maxBoundBytes is how much of a value a bound keeps.
const maxBoundBytes = 256

// NeedsBoundsTag reports whether a column of a key has bounds that statistics can't tell: binary values, and char(n).
func NeedsBoundsTag(c *schema.Column) bool {
	unusable := c.Type.Kind == schema.Binary || c.Type.Kind == schema.String && c.Field.Char > 0
	return unusable && !c.Partition && len(c.Path) == 1
}

// TagBounds records the least and the greatest value of a column in a file. The add has its path and size.
func TagBounds(add *action.Add, c *schema.Column, least, greatest string) {
	encode := func(bound string) string {
		return base64.RawStdEncoding.EncodeToString([]byte(bound[:min(len(bound), maxBoundBytes)]))
	}
	name := boundsTag + c.Physical[0]
	bounds := encode(least) + ":" + encode(greatest)
	if add.Tags == nil {
		add.Tags = map[string]*string{}
	}
	add.Tags[name] = new(bounds + ":" + checkOf(add, name, bounds))
}

// TaggedBounds returns what [TagBounds] has recorded. No value is less than least, and each is at most greatest or
// begins with it. That also holds for the empty bounds that a file without a valid tag gets.
func TaggedBounds(add *action.Add, c *schema.Column) (least, greatest string) {
	name := boundsTag + c.Physical[0]
	tag := add.Tags[name]
	if tag == nil {
		return "", ""
	}
	parts := strings.SplitN(*tag, ":", 3)
	if len(parts) != 3 || parts[2] != checkOf(add, name, parts[0]+":"+parts[1]) {
		return "", ""
	}
	lower, errLower := base64.RawStdEncoding.DecodeString(parts[0])
	upper, errUpper := base64.RawStdEncoding.DecodeString(parts[1])
	if errLower != nil || errUpper != nil {
		return "", ""
	}
	return string(lower), string(upper)
}

// checkOf leaves out the folder of the file, which changes when a table is cloned.
func checkOf(add *action.Add, name, bounds string) string {
	text := fmt.Appendf(nil, "%s %d %s %s", path.Base(add.Path), add.Size, name, bounds)
	return fmt.Sprintf("%08x", crc32.ChecksumIEEE(text))
}
