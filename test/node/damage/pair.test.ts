import { testTable } from './table.ts'

testTable('pair', ({ guardsAccess }) => guardsAccess !== true)
