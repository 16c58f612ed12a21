#!/usr/bin/env node
/** Entry point of `npm start`, which runs `pinswarm` from a clone. */
await import('./pinswarm.ts')
