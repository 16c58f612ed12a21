/** A setup file of vitest that records the CPU time of each test file. Its hook runs after those of the file. */
import { afterAll } from 'vitest'
import { startCpuTimer } from './times.ts'

const cpuTime = startCpuTimer()
afterAll(({}, file) => void (file.meta.cpu = cpuTime()))
