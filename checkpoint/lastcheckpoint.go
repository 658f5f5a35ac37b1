package checkpoint

import (
	"bytes"
	"fmt"
	"strconv"

	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
)

// A LastCheckpoint is the content of the file _delta_log/_last_checkpoint (protocol, "Last Checkpoint File Schema"). It
// is only a hint: the checkpoint that it names may be gone, and newer ones may exist.
type LastCheckpoint struct {
	Version     int64
	Size        int64 // actions
	Parts       int   // 0 unless multi-part
	SizeInBytes int64 // 0 when unknown
	NumAdds     int64 // 0 when unknown

	// V2Path is the path of a V2 checkpoint's top-level file, or empty when unknown. Append omits it unless V2Bytes is
	// set, because other readers also expect the file's size and time.
	V2Path             string `json:"-"`
	V2Bytes            int64  `json:"-"`
	V2ModificationTime int64  `json:"-"` // milliseconds since the epoch

	// ReusedBytes is the part of SizeInBytes that [Write] didn't write, because an older checkpoint has the same
	// sidecars. It is 0 in the hints of other writers.
	ReusedBytes int64 `json:"-"`
}

// reusedTag is the key of ReusedBytes among the hint's tags.
const reusedTag = "deltaskip.reusedBytes"

// maxChecked is the largest text, in bytes, whose checksum is verified. Deeply nested JSON is slow to walk, and no real
// hint is that long.
const maxChecked = 1 << 20

// ParseLastCheckpoint parses the file's text. The error matches [ErrCorrupt] if the text isn't JSON, lacks a version,
// or has a wrong checksum.
func ParseLastCheckpoint(data []byte) (*LastCheckpoint, error) {
	data, err := jsonscan.Text(data)
	if err != nil {
		return nil, corrupt("%s: %v", lastCheckpointName, err)
	}
	if data[0] != '{' {
		return nil, corrupt("%s is not a JSON object", lastCheckpointName)
	}
	var l LastCheckpoint
	var parts int64
	var checksum []byte
	hasVersion := false
	numbers := map[string]*int64{
		"version": &l.Version, "size": &l.Size, "parts": &parts, "sizeInBytes": &l.SizeInBytes,
		"numOfAddFiles": &l.NumAdds,
	}
	_, err = jsonscan.Object(data, 0, func(key []byte, start, end int) error {
		value := data[start:end]
		if into := numbers[string(key)]; into != nil && !bytes.Equal(value, []byte("null")) {
			v, err := strconv.ParseInt(string(value), 10, 64)
			if err != nil || v < 0 {
				return fmt.Errorf("%q is %s", key, value)
			}
			*into = v
			hasVersion = hasVersion || string(key) == "version"
		}
		if string(key) == "v2Checkpoint" {
			l.parseV2(value)
		}
		if string(key) == "tags" {
			l.parseTags(value)
		}
		if string(key) == "checksum" && value[0] == '"' {
			checksum = value[1 : len(value)-1]
		}
		return nil
	})
	switch {
	case err != nil:
		return nil, corrupt("%s: %v", lastCheckpointName, err)
	case !hasVersion:
		return nil, corrupt("%s has no version", lastCheckpointName)
	case parts > 1<<31-1:
		return nil, corrupt("%s: %d parts", lastCheckpointName, parts)
	}
	l.Parts = int(parts)
	if checksum != nil && len(data) <= maxChecked {
		if err := verifyChecksum(data, string(checksum)); err != nil {
			return nil, corrupt("%s: %v", lastCheckpointName, err)
		}
	}
	return &l, nil
}

// parseTags parses the value of tags. Like parseV2, it ignores a malformed value.
func (l *LastCheckpoint) parseTags(value []byte) {
	_, _ = jsonscan.Object(value, 0, func(key []byte, start, end int) error {
		if string(key) != reusedTag {
			return nil
		}
		if n, err := strconv.ParseInt(string(bytes.Trim(value[start:end], `"`)), 10, 64); err == nil && n > 0 {
			l.ReusedBytes = n
		}
		return nil
	})
}

// parseV2 parses the value of v2Checkpoint. A malformed value is ignored; the rest of the hint is still useful.
func (l *LastCheckpoint) parseV2(value []byte) {
	var path []byte
	var size, modified int64
	_, err := jsonscan.Object(value, 0, func(key []byte, start, end int) (err error) {
		switch {
		case string(key) == "path" && value[start] == '"':
			path, err = jsonscan.Unquote(nil, value, start, end)
		case string(key) == "sizeInBytes":
			size, _ = strconv.ParseInt(string(value[start:end]), 10, 64)
		case string(key) == "modificationTime":
			modified, _ = strconv.ParseInt(string(value[start:end]), 10, 64)
		}
		return err
	})
	if err != nil || len(path) == 0 {
		return
	}
	l.V2Path = string(path)
	if size > 0 {
		l.V2Bytes, l.V2ModificationTime = size, modified
	}
}

// Append appends the file's text, including its checksum.
func (l *LastCheckpoint) Append(dst []byte) []byte {
	from := len(dst)
	dst = fmt.Appendf(dst, `{"version":%d,"size":%d`, l.Version, l.Size)
	for _, f := range []struct {
		name  string
		value int64
	}{{"parts", int64(l.Parts)}, {"sizeInBytes", l.SizeInBytes}, {"numOfAddFiles", l.NumAdds}} {
		if f.value > 0 {
			dst = fmt.Appendf(dst, `,"%s":%d`, f.name, f.value)
		}
	}
	if l.V2Path != "" && l.V2Bytes > 0 {
		dst = jsonscan.Quote(append(dst, `,"v2Checkpoint":{"path":`...), l.V2Path)
		dst = fmt.Appendf(dst, `,"sizeInBytes":%d,"modificationTime":%d}`, l.V2Bytes, l.V2ModificationTime)
	}
	if l.ReusedBytes > 0 {
		dst = fmt.Appendf(dst, `,"tags":{"%s":"%d"}`, reusedTag, l.ReusedBytes)
	}
	sum, err := jsonChecksum(append(dst[from:len(dst):len(dst)], '}'))
	if err != nil {
		panic(err) // a bug: the text was written above
	}
	return fmt.Appendf(dst, `,"checksum":"%s"}`, sum)
}
