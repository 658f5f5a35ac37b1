package rowbuild

// ShortBytes is the length up to which a text is copied with whatever follows it, because a copy of a fixed length is
// several times as fast. The next text overwrites the excess.
const ShortBytes = 32

// AppendShort is like append, but faster for a short text that has spare capacity. It may read that capacity, and
// overwrite spare capacity of dst.
func AppendShort(dst, text []byte) []byte {
	if len(text) > ShortBytes || min(cap(text), cap(dst)-len(dst)) < ShortBytes {
		return append(dst, text...)
	}
	to, from := (*[ShortBytes]byte)(dst[len(dst):cap(dst)]), (*[ShortBytes]byte)(text[:ShortBytes])
	*(*[16]byte)(to[:]) = [16]byte(from[:]) // one copy would call memmove, and a tuple would pass through the stack
	*(*[16]byte)(to[16:]) = [16]byte(from[16:])
	return dst[:len(dst)+len(text)]
}
