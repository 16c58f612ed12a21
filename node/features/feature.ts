import type { RestRoute } from '../../src/api/routes/route.ts'
import type { Startable } from '../../src/base/component.ts'
import type { LocalSource } from '../../src/features/alerts/local-problems.ts'

/** The services, routes and checks that one feature adds to a running server. `runPeer` lists all features. */
export interface Feature {
  /** Background tasks and listeners. They start in this order, before the HTTP APIs. */
  readonly services?: readonly Startable[]
  /** The feature's routes of the REST API. Their code is in `src/api/routes`, unless it needs Node.js. */
  readonly routes?: readonly RestRoute[]
  /** Checks for problems. A problem that persists raises an alert. */
  readonly problems?: readonly LocalSource[]
}
