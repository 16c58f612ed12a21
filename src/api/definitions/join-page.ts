/** Routes for the join page. Only servers have them. */
import { joinPageJson } from '../../join/join-page.ts'
import { define } from './definition.ts'

const needsAdmin = { 403: 'the caller has no admin rights' }

export const joinPageApi = define({
  joinPage: {
    method: 'GET',
    path: '/join-page',
    scopes: ['invite'],
    response: joinPageJson,
    doc: { summary: 'Get the state of the join page for phones', returns: 'the state of the join page' }
  },
  joinPageEnable: {
    method: 'POST',
    path: '/join-page',
    scopes: ['admin'],
    response: joinPageJson,
    doc: {
      summary: 'Turn on the join page, and save this in service.json',
      returns: 'the state of the join page',
      failures: { ...needsAdmin, 409: 'browsers cannot join this cluster, or the setting is read-only' }
    }
  },
  joinPageDisable: {
    method: 'DELETE',
    path: '/join-page',
    scopes: ['admin'],
    response: joinPageJson,
    doc: {
      summary: 'Turn off the join page, and save this in service.json',
      returns: 'the state of the join page',
      failures: { ...needsAdmin, 409: 'the setting is read-only' }
    }
  }
})
