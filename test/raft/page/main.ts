/** The interactive page of the Raft simulator. */
import { defaultRaftSettings } from '../../../src/consensus/raft/core/settings.ts'
import { SimulatedCluster } from '../simulator/cluster.ts'
import type { Member } from '../simulator/member.ts'
import { properties, type Property, Violation } from '../simulator/safety.ts'
import { calm, World } from '../simulator/world.ts'

const shownEntries = 16
/** The time between animation frames, and the time between simulated pins, in ms. */
const [frameTime, pinInterval] = [50, 400]
const [quickDisk, slowDisk] = [3, 3000]

const world = new World(Math.random, { ...defaultRaftSettings, trailingLogs: 40 })
world.conditions = { ...calm, latency: 40 }
const cluster = new SimulatedCluster(world, 5)
const partitioned = new Set<string>()
cluster.partition(partitioned)
let isPaused = false
let violation: Violation | undefined

const byId = (id: string): HTMLElement => document.getElementById(id) as HTMLElement
const add = (parent: HTMLElement, tag: string, className = '', textContent = ''): HTMLElement =>
  parent.appendChild(Object.assign(document.createElement(tag), { className, textContent }))

/** Returns a member's fault toggles, each as a label, a getter and a setter. */
const faultsOf = (member: Member): ReadonlyArray<readonly [string, () => boolean, (on: boolean) => unknown]> => [
  [
    'Partition',
    () => partitioned.has(member.id),
    (on) => on ? partitioned.add(member.id) : partitioned.delete(member.id)
  ],
  ['Crash', () => !member.isUp, (on) => on ? member.crash() : member.start()],
  ['Slow disk', () => member.diskTime === slowDisk, (on) => member.diskTime = on ? slowDisk : quickDisk],
  ['Clock jump', () => member.clockOffset !== 0, (on) => member.clockOffset = on ? 3_600_000 : 0]
]

/** Adds a member's row to the page, and returns a function that redraws it. */
function memberRow (member: Member): () => void {
  const row = add(byId('members'), 'section', 'member')
  const [head, boxes, buttons] = [add(row, 'div'), add(row, 'div', 'log'), add(row, 'div', 'row')]
  const [title, facts] = [add(head, 'h2'), add(head, 'small')]
  const cells = Array.from({ length: shownEntries }, () => add(boxes, 'span'))
  const switches = faultsOf(member).map(([name, isOn, set]) => {
    const button = add(buttons, 'button', '', name)
    button.onclick = () => set(!isOn())
    return { button, isOn }
  })
  return () => {
    const { raft } = member
    title.textContent = `${member.id}: ${row.dataset['role'] = raft?.role ?? 'down'}`
    facts.textContent = raft === undefined
      ? 'disk contents preserved'
      : `term ${raft.term}, log ${raft.log.last.index}, commit ${raft.log.commit}`
    for (const { button, isOn } of switches) button.ariaPressed = String(isOn())
    const end = Math.max(shownEntries, ...cluster.members.map((each) => each.raft?.log.last.index ?? 0))
    for (const [offset, cell] of cells.entries()) {
      const index = end - shownEntries + offset + 1
      const term = raft?.log.termAt(index)
      cell.textContent = term?.toString() ?? ''
      cell.className = index <= (raft?.log.commit ?? 0) ? 'committed' : term === undefined ? '' : 'appended'
      cell.style.setProperty('--hue', String((term ?? 0) * 67))
    }
  }
}

function propertyRow (name: Property): () => void {
  const row = add(byId('properties'), 'li')
  const verdict = add(row, 'b')
  row.append(` ${properties[name]} `)
  const count = add(row, 'small')
  return () => {
    const broken = violation?.property === name ? violation : undefined
    verdict.className = broken === undefined ? 'holds' : 'broken'
    verdict.textContent = broken === undefined ? `✓ ${name}:` : `✗ ${broken.message}.`
    count.textContent = `${world.safety.checks[name].toLocaleString('en')} checks`
  }
}

function pin (): void {
  cluster.write()
  cluster.read()
  world.time.after(pinInterval, pin)
}

for (const member of cluster.members) member.snapshotThreshold = 50
const rows = [...cluster.members.map(memberRow), ...(Object.keys(properties) as Property[]).map(propertyRow)]
byId('pause').onclick = () => byId('pause').ariaPressed = String(isPaused = !isPaused)
byId('heal').onclick = () => cluster.members.flatMap(faultsOf).forEach(([, , set]) => set(false))
pin()
setInterval(() => {
  try {
    if (!isPaused && violation === undefined) {
      world.time.advance(frameTime * Number((byId('speed') as HTMLSelectElement).value))
    }
  } catch (error) {
    if (!(error instanceof Violation)) throw error
    violation = error
  }
  byId('summary').textContent = `Leader: ${cluster.leader?.id ?? 'none'}, ${world.safety.commit} entries are committed`
  for (const draw of rows) draw()
}, frameTime)
