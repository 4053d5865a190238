// Package web serves the console: the pages that a browser shows at the admin port.
//
// # What it is
//
// The sources in src are TypeScript with Preact, and uPlot for charts. esbuild bundles them into dist, which is
// embedded in the binary. make console generates src/types.ts from the API's openapi.json and builds the bundle, and a
// test checks that both are up to date. npm run check runs the type checker and the linter, Biome.
//
// # What it is not
//
// The pages use only the API under /v1, and load nothing from other hosts. They do not judge health: the server applies
// the rules of internal/health.
//
// # Flow
//
// main.tsx has the navigation and picks the page for an address. src/pages has the pages and their dialogs, and src/ui
// the components that they share: table, chart, forms and layout. api.ts sends requests and streams live updates.
// status.tsx shows the cluster's health on every page.
// src/words has all texts in English and Chinese, and style.css all styles.
//
// # Invariants
//
//  1. Text from users reaches a page as text: no source calls innerHTML or the like, and the content security policy
//     forbids inline scripts and styles.
//  2. An action shows the equivalent command, if there is one.
//  3. A status is never shown by colour alone.
package web
