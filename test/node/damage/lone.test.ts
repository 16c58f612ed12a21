import { testTable } from './table.ts'

testTable('lone', () => true)
