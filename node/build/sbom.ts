/**
 * Describes the bundled packages in a CycloneDX software bill of materials (SBOM). `npm sbom` and security scanners
 * cannot see these packages otherwise. The SBOM has no timestamp or serial number, so that builds are reproducible.
 */
import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { Package } from './packages.ts'
import { withSlashes } from './packages.ts'
import { substitutionNotes } from './substitutions.ts'

const purlOf = ({ name, version }: Package): string =>
  `pkg:npm/${name.replace('@', '%40')}@${encodeURIComponent(version)}`

function componentOf (item: Package, type: 'application' | 'library'): object {
  const [, group, name] = /^(?:(@[^/]+)\/)?(.+)$/.exec(item.name) ?? []
  const { version, description, license } = item
  // SPDX operators are uppercase, but some packages write `MIT or MPL-2.0`.
  const licenses = typeof license === 'string' ? [{ expression: license.replaceAll(' or ', ' OR ') }] : undefined
  const notes = substitutionNotes[item.name]
  const pedigree = notes === undefined ? undefined : { notes }
  return { type, 'bom-ref': purlOf(item), group, name, version, description, licenses, purl: purlOf(item), pedigree }
}

/** Returns the folder that Node.js loads a package from, when a module in the folder `from` imports it. */
function locate (name: string, from: string): string | undefined {
  const folder = join(from, 'node_modules', name)
  if (existsSync(folder)) return withSlashes(folder)
  return dirname(from) === from ? undefined : locate(name, dirname(from))
}

/** Returns the SBOM of a project that bundles `packages`, as CycloneDX 1.6 JSON. */
export function sbom (project: Package, packages: readonly Package[]): object {
  const byFolder = new Map(packages.map((item) => [withSlashes(item.folder), purlOf(item)]))
  const unique = [...new Map(packages.map((item) => [purlOf(item), item])).values()]
  const dependency = (item: Package, declared: Package['dependencies'] = {}): object => ({
    ref: purlOf(item),
    dependsOn: [
      ...new Set(Object.keys(declared).flatMap((name) => byFolder.get(locate(name, item.folder) ?? '') ?? []))
    ]
  })
  return {
    $schema: 'http://cyclonedx.org/schema/bom-1.6.schema.json',
    bomFormat: 'CycloneDX',
    specVersion: '1.6',
    version: 1,
    metadata: { lifecycles: [{ phase: 'build' }], component: componentOf(project, 'application') },
    components: unique.map((item) => componentOf(item, 'library')),
    dependencies: [
      // The project declares the packages that it bundles as development dependencies.
      dependency(project, { ...project.dependencies, ...project.devDependencies }),
      ...unique.map((item) => dependency(item, item.dependencies))
    ]
  }
}
