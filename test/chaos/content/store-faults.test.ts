/** The content simulation with folders that are rolled back, and reads that are wrong for a moment. */
import { expectSeeds } from './seeds.ts'

expectSeeds(500_001, 500_002)
expectSeeds(1_500_014, 1_500_019)
