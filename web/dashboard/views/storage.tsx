/** Shows where the peer stores its content and how much space is free. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { StorageState } from '../../../src/cluster/types.ts'
import { storageUseOf } from '../../../src/config/settings/storage-use.ts'
import type { Session } from '../session/session.ts'
import { Badge, Button, ErrorState, Facts, Loading, Panel, StorageMeter, toast, useLoaded } from '../ui/index.ts'

export const storeLabels: Readonly<Record<StorageState['kind'], string>> = {
  tab: 'this browser',
  kubo: 'kubo (external IPFS daemon)',
  helia: 'embedded store'
}

export function StoragePanel ({ session }: { readonly session: Session }): JSX.Element {
  const [loaded, reload] = useLoaded(session, 'storage', async (signal) => await session.client.storage({ signal }), [
    'status:changed',
    'pin:removed'
  ])
  const [isRequesting, setRequesting] = useState(false)
  if (loaded.kind === 'loading') {
    return (
      <Panel title="Storage">
        <Loading />
      </Panel>
    )
  }
  if (loaded.kind === 'failed') {
    return (
      <Panel title="Storage">
        <ErrorState title="Could not load storage usage" error={loaded.error} onRetry={reload} />
      </Panel>
    )
  }
  const { kind, persisted } = loaded.value
  const { peer } = session
  const requestPersist = async (): Promise<void> => {
    setRequesting(true)
    const granted = await peer?.persist() === true
    setRequesting(false)
    toast({
      text: granted
        ? 'The browser granted persistent storage'
        : 'The browser denied persistent storage. Try again after you have used this page for a while.'
    })
    reload()
  }
  return (
    <Panel
      title="Storage"
      aside={persisted === undefined
        ? undefined
        : <Badge tone={persisted ? 'good' : 'busy'}>{persisted ? 'persistent' : 'may be evicted'}</Badge>}
    >
      <StorageMeter label="Storage used" use={storageUseOf(loaded.value)} />
      <Facts items={[['Location', storeLabels[kind]]]} />
      {kind === 'tab' && (
        <p class="muted">
          Browsers can delete site data when space runs low, so copies in tabs are counted separately.
        </p>
      )}
      {kind === 'tab' && persisted === false && peer !== undefined && (
        <div>
          <Button
            busy={isRequesting}
            onClick={() => {
              void requestPersist()
            }}
          >
            Request persistent storage
          </Button>
        </div>
      )}
    </Panel>
  )
}
