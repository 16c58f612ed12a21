/** Shows the sign-in form, or the album of the user who has signed in in this tab. */
import type { Session } from '../backend.ts'
import { showAlbum } from './album.ts'
import { find } from './find.ts'

async function signIn (): Promise<void> {
  const valueOf = (name: string): string => find<HTMLInputElement>(`[name=${name}]`).value
  const body = new URLSearchParams({ user: valueOf('user'), password: valueOf('password') })
  const response = await fetch('/session', { method: 'POST', body })
  if (!response.ok) throw new Error(await response.text())
  sessionStorage.setItem('session', await response.text())
  show()
}

function signOut (): void {
  sessionStorage.removeItem('session')
  location.reload()
}

function show (): void {
  const saved = sessionStorage.getItem('session')
  find('#welcome').hidden = saved !== null
  if (saved !== null) showAlbum(JSON.parse(saved) as Session, signOut)
}

find('#welcome form').onsubmit = (event) => {
  event.preventDefault()
  signIn().catch((error: unknown) => find('#welcome [role=alert]').textContent = (error as Error).message)
}
show()
