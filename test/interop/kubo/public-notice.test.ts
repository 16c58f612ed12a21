/** Tests what `init` says about the network of its kubo. */
import { expect, onTestFinished, test } from 'vitest'
import { runService } from '../../../node/commands/service/program.ts'
import { runInProcess } from '../../node/commands/run-in-process.ts'
import { temporaryFolder } from '../../node/temporary-folder.ts'
import { has, needs } from '../../prerequisites.ts'
import { createKubo, runIpfs } from '../programs.ts'

test.runIf(has('kubo'))(`init warns unless kubo is known to be private${needs('kubo')}`, async () => {
  const kubo = await createKubo()
  onTestFinished(async () => {
    await kubo.stop()
    await kubo.remove()
  })
  const api = `/ip4/127.0.0.1/tcp/${kubo.apiPort}`
  const notice = async (...args: string[]) => {
    const env = { IPFS_CLUSTER_PATH: await temporaryFolder(), CLUSTER_IPFSHTTP_NODEMULTIADDRESS: api }
    return /.*publishes every file/.exec((await runInProcess(runService, ['init', ...args], { env })).stderr)?.[0]
  }
  expect(await notice()).toMatch(/^If kubo is on the public IPFS network/)
  await kubo.start(['--offline'])
  expect(await notice()).toBeUndefined()
  await runIpfs(api, ['config', '--json', 'Bootstrap', '["auto"]'], '', await temporaryFolder())
  expect(await notice()).toMatch(/^kubo is on the public IPFS network/)
  expect(await notice('--ipfs', 'helia')).toBeUndefined()
}, 60_000)
