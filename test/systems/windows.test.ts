/** Runs the Windows builds of Node.js and of the addons in Wine. */
import { describe } from 'vitest'
import { has, needs } from '../prerequisites.ts'
import { homeNetwork, linux } from './home-network.ts'
import { readmeFlow } from './readme-flow.ts'
import { windows } from './wine.ts'

describe.runIf(has('wine', 'network'))(`Windows${needs('wine', 'network')}`, () => {
  const computer = homeNetwork({ server: linux, member: windows })
  readmeFlow(computer)
})
