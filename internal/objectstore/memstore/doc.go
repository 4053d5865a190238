// Package memstore is an object store in memory, for simulations. A test can delay or fail each request, and lose its
// response.
package memstore
