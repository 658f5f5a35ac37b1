// Package bridge lets the packages of this module call unexported functions of each other. Exported, these functions
// would crowd the API, and could never change. A function that needs no private state belongs in another internal
// package instead.
//
// The functions come in sets, which are structs. The package that has the functions registers a set in its bridge.go:
//
//	func init() { bridge.Register(bridge.Commits[Commit]{AddOffset: (*Commit).addOffset, …}) }
//
// A package that calls them looks the set up once, in its own bridge.go:
//
//	var commitOps = bridge.Of[bridge.Commits[deltalog.Commit]]()
//
// The compiler can't inline such a call, and moves its arguments to the heap. So the bridge is not for kernels.
//
// This package can't import the packages that import it, so their types are parameters of the sets. Each parameter has
// the name of its type. The comment of a function stands at its definition.
package bridge

import "reflect"

// sets needs no lock, because it is used only while packages are initialized.
var sets = map[reflect.Type]any{}

// Register makes a set of functions available. Call it in an init function.
func Register[Set any](set Set) { sets[reflect.TypeFor[Set]()] = set }

// Of returns a registered set. Call it to initialize a package variable. If the type arguments of Set differ from the
// registered ones, it panics, so every test of the package fails.
func Of[Set any]() Set {
	set, ok := sets[reflect.TypeFor[Set]()]
	if !ok {
		panic("bridge: no package has registered " + reflect.TypeFor[Set]().String())
	}
	return set.(Set)
}
