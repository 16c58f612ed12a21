import type { Problem } from '../../../../src/model/problem.ts'

/** Formats a problem as an entry of a list, with one further line for each command. */
export const problemLines = ({ title, advice, commands = [] }: Problem): readonly string[] => [
  `  - ${title}. ${advice}`,
  ...commands.map(([purpose, command]) => `    ${purpose}: ${command}`)
]
