package format

import (
	"crypto/md5"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"uuid"

	"github.com/tidwall/gjson"

	"github.com/deltaskip/deltaskip/internal/delta/operation"
)

// placeholders has the forms that Debezium's placeholder takes in columns of each type. A form is the text of a string,
// or else JSON as encoding/json writes it.
type placeholders struct {
	forms   map[string]bool
	longest int // with room for spaces and escapes
}

func newPlaceholders(text string) placeholders {
	if text == "" {
		return placeholders{}
	}
	forms := map[string]bool{
		operation.JSON(map[string]string{text: text}): true, // a map in a string
	}
	var numbers []int8
	for _, b := range []byte(text) {
		numbers = append(numbers, int8(b))
	}
	collections := []any{[]uuid.UUID{nameUUID(text)}, numbers, map[string]string{text: text}}
	// binary.handling.mode chooses the form of bytes.
	texts := []string{
		text,
		base64.StdEncoding.EncodeToString([]byte(text)),
		base64.URLEncoding.EncodeToString([]byte(text)),
		hex.EncodeToString([]byte(text)),
	}
	for _, form := range texts {
		forms[form] = true
		collections = append(collections, []string{form})
	}
	for _, collection := range collections {
		form, _ := json.Marshal(collection) // these types can't fail
		forms[string(form)] = true
	}
	return placeholders{forms: forms, longest: 1024 + 8*len(text)}
}

// nameUUID is Java's UUID.nameUUIDFromBytes.
func nameUUID(name string) uuid.UUID {
	id := uuid.UUID(md5.Sum([]byte(name)))
	id[6] = id[6]&0x0f | 0x30 // version 3
	id[8] = id[8]&0x3f | 0x80 // the variant of RFC 4122
	return id
}

func (p placeholders) has(v gjson.Result) bool {
	if len(v.Raw) > p.longest {
		return false
	}
	if v.Type == gjson.JSON {
		form, _ := json.Marshal(json.RawMessage(v.Raw)) // with the spaces and escapes of the forms
		return p.forms[string(form)]
	}
	return v.Type == gjson.String && p.forms[v.Str]
}
