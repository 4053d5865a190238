// Package web has the console: the pages that a browser shows at the admin port.
//
// # What it is
//
// Sources in src, written in TypeScript with Preact, and dist, which esbuild makes of them and which is part of the binary. make console does that; a test
// checks that dist is up to date. npm run check runs the type checker and the linter, Biome.
//
// # What it is not
//
// The pages know nothing but the API under /v1. They ask no other address, and everything that they show is in the binary.
//
// # Flow
//
// main.tsx picks the page of an address; pages lie in src/pages, one a file. api.ts asks and watches, words has all texts in two languages by page, parts.tsx what pages
// share, style.css what they look like.
//
// # Invariants
//
//  1. What users wrote reaches a page as text: no source calls innerHTML or its like, and the content policy forbids scripts in pages.
//  2. Each action shows the command that does the same.
package web
