// Package ageing tests a cluster with a long past, in virtual time: nothing grows with its age, and the work that a
// long log causes delays nobody else and can be interrupted. It has only tests.
package ageing
