#!/usr/bin/env node
/** `npm start`: the `pinswarm` program in a clone. */
await import('./pinswarm.ts')
