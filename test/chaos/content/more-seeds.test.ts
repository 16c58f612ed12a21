/** The seeds for which `npm test` has no time. */
import { expectSeeds } from './seeds.ts'

expectSeeds(13, 30)
