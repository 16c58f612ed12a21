/** Routes that query, enable and disable the page through which phones join the cluster. Only servers have them. */
import { joinPageJson } from '../../network/join/join-page.ts'
import { define, route } from './definition.ts'

export const joinPageApi = define({
  joinPage: route('GET', '/join-page', ['invite'], { response: joinPageJson }).about({
    summary: 'Get the state of the join page for phones',
    returns: 'the state of the join page'
  }),
  joinPageEnable: route('POST', '/join-page', ['admin'], { needs: 'admin', response: joinPageJson }).about({
    summary: 'Turn on the join page, and save this in service.json',
    returns: 'the state of the join page',
    failures: { 409: 'browsers cannot join this cluster, or the setting is read-only' }
  }),
  joinPageDisable: route('DELETE', '/join-page', ['admin'], { needs: 'admin', response: joinPageJson }).about({
    summary: 'Turn off the join page, and save this in service.json',
    returns: 'the state of the join page',
    failures: { 409: 'the setting is read-only' }
  })
})
