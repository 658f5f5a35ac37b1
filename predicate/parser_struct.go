package predicate

import "fmt"

// A fieldList has the values of struct(…) or of a row in parentheses.
type fieldList struct {
	values  []Expr
	aliases map[int]string // by position
}

// alias consumes the "AS name" or "name" that may follow the last value of a list. One of ends must come next.
func (p *parser) alias(list *fieldList, ends ...string) {
	if !isName(p.tok) {
		return
	}
	ahead := *p
	ahead.accept("AS")
	if !isName(ahead.tok) || !ahead.peek().isAny(ends...) {
		return
	}
	if list.aliases == nil {
		list.aliases = map[int]string{}
	}
	list.aliases[len(list.values)-1] = ahead.tok.text
	ahead.advance()
	*p = ahead
}

// call returns a call of struct, or of named_struct if a field has an alias.
func (l *fieldList) call() *Call {
	if l.aliases == nil {
		return &Call{Name: "struct", Args: l.values}
	}
	names := fieldNames(l.values)
	for i, alias := range l.aliases {
		names[i] = alias
	}
	return namedStruct(names, l.values)
}

func namedStruct(names []string, values []Expr) *Call {
	c := &Call{Name: "named_struct"}
	for i, value := range values {
		c.Args = append(c.Args, Lit(names[i]), value)
	}
	return c
}

// fieldNames returns the names that struct(…) gives to values without an alias: the name of a column or a field, or
// else a numbered name.
func fieldNames(values []Expr) []string {
	names := make([]string, len(values))
	for i, value := range values {
		names[i] = fmt.Sprintf("col%d", i+1)
		switch e := unpadded(value).(type) {
		case *Column:
			if len(e.Name) > 0 {
				names[i] = e.Name[len(e.Name)-1]
			}
		case *Call:
			name, ok := literalAt(e.Args, 1)
			if ok && name.Type == stringType && (e.Name == fieldName || e.Name == indexName) {
				names[i] = name.S
			}
		}
	}
	return names
}
