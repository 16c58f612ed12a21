import { requestInProcess } from '../../contract/request-in-process.ts'
import { restApiContract } from '../../contract/rest-api.ts'

restApiContract('in process', async (api) => ({
  stop: async () => {
    api.close()
  },
  send: async (request) => await requestInProcess(api, request)
}))
