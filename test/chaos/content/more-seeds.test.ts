/** A second file, so that the seeds use two cores. */
import { expectSeeds } from './seeds.ts'

expectSeeds(13, 30)
