package leaf

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"slices"

	"github.com/deltaskip/deltaskip/internal/parquet/snappy"
)

// This file copies plain values out of a page. It decompresses only a part: from the last bookmark before a value, to
// where that value is estimated to end. On its way, it leaves bookmarks for later readers.

// A pickedPage is a data page or a dictionary that a picker reads.
type pickedPage struct {
	*picker
	markedPage
	headerAt int64

	checked []byte // the body as the file has it, if all of it was read and checked
	whole   []byte // the decompressed values of a page without bookmarks
}

// open finds the levels. def is that of an entry with a value.
func (p *pickedPage) open(def uint8) (err error) {
	if p.marks != nil {
		return nil
	}
	h := &p.header
	if p.hasParts() {
		if p.checked, err = p.pages.checked(h); err != nil {
			return err
		}
		return p.markEnds(def)
	}
	body, err := p.pages.readBody(h)
	switch {
	case err != nil:
	case h.kind == DataPageV2:
		p.defs = newHybrid(body[h.repBytes:][:h.defBytes], bitWidth(def))
		p.whole = body[h.repBytes+h.defBytes:]
	default:
		p.defs, p.whole, err = levelsV1(h.defEnc, def, body)
	}
	return err
}

// hasParts reports whether the page is decompressed in parts.
func (p *pickedPage) hasParts() bool {
	h := &p.header
	if h.body != nil || h.uncompressed <= sparseAhead || max(h.compressed, h.uncompressed) > int64(p.pages.maxBytes) {
		return false
	}
	plain := h.kind == DictionaryPage || h.kind == DataPage && h.encoding == EncodingPlain
	uncompressed := p.pages.codec == CodecUncompressed && h.compressed == h.uncompressed
	return plain && (uncompressed || p.pages.codec == CodecSnappy)
}

// markEnds copies the levels of a checked page, and puts bookmarks at its start and its end.
func (p *pickedPage) markEnds(def uint8) (err error) {
	h := &p.header
	start := 0
	if p.pages.codec == CodecSnappy {
		if start, err = snappy.HeaderBytes(p.checked, int(h.uncompressed)); err != nil {
			return errUnusual
		}
	}
	var levels []byte
	if def > 0 {
		if levels, err = p.pages.decodeLevels(p.checked[start:], h.uncompressed); err != nil {
			return err
		}
	}
	if p.defs, _, err = levelsV1(h.defEnc, def, levels); err != nil {
		return err
	}
	values, err := countValues(new(p.defs), int(h.entries), def)
	size := int32(h.uncompressed)
	p.marks = []bookmark{
		{stored: int32(start), crc: crc32.ChecksumIEEE(p.checked[:start]), valueAt: int32(len(levels))},
		{stored: int32(h.compressed), decoded: size, crc: uint32(h.crc), value: int32(values), valueAt: size},
	}
	p.final = p.chunk.marks == nil || h.uncompressed <= snappy.FragmentBytes
	return err
}

// decodeLevels returns a copy of the levels with which a page begins, and of their length.
func (p *pages) decodeLevels(raw []byte, length int64) ([]byte, error) {
	const lengthBytes = 4
	prefix, _, err := p.decodePart(raw, length, lengthBytes)
	if err != nil {
		return nil, err
	}
	levels, _, err := p.decodePart(raw, length, lengthBytes+int64(binary.LittleEndian.Uint32(prefix)))
	return bytes.Clone(levels), err
}

// decodePart returns the first size bytes of a part that decompresses to length bytes, and the cuts among them.
func (p *pages) decodePart(raw []byte, length, size int64) (decoded []byte, cuts []snappy.Cut, err error) {
	if size > length {
		return nil, nil, errUnusual
	}
	if p.codec == CodecUncompressed {
		for at := int64(snappy.FragmentBytes); at < size; at += snappy.FragmentBytes {
			cuts = append(cuts, snappy.Cut{Src: int(at), Dst: int(at)})
		}
		return raw[:size], cuts, nil
	}
	p.body = resized(p.body, int(length))[:size]
	if cuts, err = snappy.DecodePart(p.body, raw, int(length)); err != nil {
		return nil, nil, errUnusual
	}
	return p.body, cuts, nil
}

// copyValues copies values, whose numbers ascend.
func (p *pickedPage) copyValues(values []pickedValue) error {
	if p.marks == nil {
		if len(p.copyFrom(p.walk(p.whole, 0, 0), values)) > 0 {
			return errUnusual
		}
		return nil
	}
	for len(values) > 0 {
		next := p.nextPart(values)
		err := p.copyPart(&next)
		if err == errUnusual && !p.final { // the encoder may refer back across a bookmark
			p.marks = []bookmark{p.marks[0], p.marks[len(p.marks)-1]}
			p.final = true
			p.chunk.marks.put(p.headerAt, p.markedPage)
		}
		if err != nil {
			return err
		}
		values = values[len(next.values):]
	}
	return nil
}

// A pagePart is the range of a page between two bookmarks.
type pagePart struct {
	from, to bookmark
	values   []pickedValue
	open     bool // it gets more bookmarks
}

// nextPart returns the part with the first value, and with the later ones that overlap it.
func (p *pickedPage) nextPart(values []pickedValue) pagePart {
	from, to := p.around(values[0].number)
	n := 1
	for ; n < len(values); n++ {
		before, after := p.around(values[n].number)
		if before >= to {
			break
		}
		to = after
	}
	part := pagePart{from: p.marks[from], to: p.marks[to], values: values[:n]}
	part.open = !p.final && to == len(p.marks)-1 && part.to.decoded-p.marks[to-1].decoded > snappy.FragmentBytes
	return part
}

// estimate returns about how many decompressed bytes the values need.
func (p *pagePart) estimate() int64 {
	const (
		spareShare = 32 // values differ in length
		spareBytes = 256
	)
	bytes := int64(p.to.valueAt - p.from.valueAt)
	all := int64(p.to.value - p.from.value)
	needed := int64(p.values[len(p.values)-1].number) + 1 - int64(p.from.value)
	size := int64(p.from.valueAt-p.from.decoded) + bytes*needed/all
	if p.open { // without a bookmark after them, the next reader of these values would need the rest of the page
		size += snappy.FragmentBytes - size%snappy.FragmentBytes + bytes/all
	}
	return size + bytes/spareShare + spareBytes
}

// copyPart copies the values of a part. If the estimate is too low, it decompresses all of the part.
func (p *pickedPage) copyPart(part *pagePart) error {
	raw, err := p.readPart(part)
	if err != nil {
		return err
	}
	length := int64(part.to.decoded - part.from.decoded)
	rest := part.values
	for _, size := range []int64{min(part.estimate(), length), length} {
		decoded, cuts, err := p.pages.decodePart(raw, length, size)
		if err != nil {
			return err
		}
		rest = p.copyFrom(p.walk(decoded, part.from.value, part.from.valueAt-part.from.decoded), rest)
		if len(rest) > 0 {
			continue
		}
		if part.open {
			p.mark(part.from, raw, decoded, cuts)
		}
		return nil
	}
	return errUnusual
}

// readPart returns a part as the file has it.
func (p *pickedPage) readPart(part *pagePart) ([]byte, error) {
	from, to := part.from, part.to
	if p.checked != nil {
		return p.checked[from.stored:to.stored], nil
	}
	raw, err := p.pages.bytes(p.bodyAt+int64(from.stored), int(to.stored-from.stored), 0)
	if err == nil && p.header.hasCRC && crc32.Update(from.crc, crc32.IEEETable, raw) != to.crc {
		return nil, corrupt("a page's checksum is wrong")
	}
	return raw, err
}

// copyFrom copies values. It returns those that the walk doesn't reach, or that exceed the size of a page.
func (p *picker) copyFrom(w valueWalk, values []pickedValue) []pickedValue {
	for i, v := range values {
		w.advance(v.number, len(w.decoded))
		after := w
		after.advance(v.number+1, len(w.decoded))
		if after.number <= v.number || after.at-w.at > p.pages.maxBytes-len(p.data) {
			return values[i:]
		}
		v.row.from = len(p.data)
		p.data = append(p.data, w.decoded[w.at:after.at]...)
		v.row.to = len(p.data)
	}
	return nil
}

// mark adds a bookmark for each [snappy.Cut] that lies after the known ones. The other arguments begin at from.
func (p *pickedPage) mark(from bookmark, raw, decoded []byte, cuts []snappy.Cut) {
	end := len(p.marks) - 1
	last := p.marks[end-1]
	w := p.walk(decoded, last.value, last.valueAt-from.decoded)
	var added []bookmark
	for _, cut := range cuts {
		if w.at >= cut.Dst { // the cut is known, or one value spans several
			continue
		}
		if p.pages.codec == CodecSnappy && !snappy.BeginsFragment(raw[cut.Src:]) {
			break
		}
		w.advance(int(p.marks[end].value)-1, cut.Dst)
		if w.at < cut.Dst { // the value that spans the cut isn't decoded, or is the last one
			break
		}
		last = bookmark{
			stored:  from.stored + int32(cut.Src),
			decoded: from.decoded + int32(cut.Dst),
			crc:     crc32.Update(last.crc, crc32.IEEETable, raw[last.stored-from.stored:cut.Src]),
			value:   int32(w.number),
			valueAt: from.decoded + int32(w.at),
		}
		added = append(added, last)
	}
	if len(added) > 0 {
		p.marks = slices.Concat(p.marks[:end], added, p.marks[end:])
		p.chunk.marks.put(p.headerAt, p.markedPage)
	}
}

// A valueWalk moves through plain values.
type valueWalk struct {
	decoded    []byte
	width      int // 0 for byte arrays
	number, at int // of the next value
}

func (p *picker) walk(decoded []byte, number, at int32) valueWalk {
	return valueWalk{decoded: decoded, width: p.chunk.Node.fixedWidth(), number: int(number), at: int(at)}
}

// advance passes whole values until it reaches a number, or an offset within decoded.
func (w *valueWalk) advance(number, offset int) {
	if w.at >= offset {
		return
	}
	if w.width > 0 {
		n := min(number-w.number, (offset-w.at-1)/w.width+1, (len(w.decoded)-w.at)/w.width)
		w.number += n
		w.at += n * w.width
		return
	}
	n, at := w.number, w.at
	for n < number && at < offset && hasByteArray(w.decoded[at:]) {
		at += 4 + int(binary.LittleEndian.Uint32(w.decoded[at:]))
		n++
	}
	w.number, w.at = n, at
}
