// Package useragent keeps its names for the module cloud of release a0081c8.
//
// Deprecated: Use internal/store/useragent.
package useragent

import "github.com/deltaskip/deltaskip/internal/store/useragent"

// Product is [useragent.Product].
const Product = useragent.Product

// Version is [useragent.Version].
func Version() string { return useragent.Version() }

// Header is [useragent.Header].
func Header() string { return useragent.Header() }
