/** The content simulation with the real pack store. */
import { firstPackSeed } from './disks/pack-actions.ts'
import { expectSeeds } from './seeds.ts'

expectSeeds(firstPackSeed + 2, firstPackSeed + 9)
