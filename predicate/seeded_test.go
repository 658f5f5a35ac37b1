package predicate

import _ "github.com/deltaskip/deltaskip/internal/testing/seeded"
