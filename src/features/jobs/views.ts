/** The JSON of `GET /jobs`. */
import {
  boolean,
  choice,
  type Infer,
  integer,
  listOf,
  object,
  optional,
  peerId,
  text,
  time,
  timeText
} from '../../base/encoding/json-codec.ts'
import { jobKinds } from './types.ts'

export const jobJson = object({
  peer: peerId.about('the server that runs the job'),
  peername: text,
  kind: choice(jobKinds),
  interval_seconds: integer,
  last_success: timeText.about('by the clock of the server that runs the job'),
  overdue: boolean.about(
    'whether the job has been without a success, or has left out a file, for long enough to raise an alert'
  ),
  local: optional(object({
    id: text,
    target: text.about('the published name, or the folder of the backup'),
    at: optional(text).about("the time of the runs in the server's time zone, such as 03:00"),
    running: boolean,
    error: optional(text).about('why the last run failed'),
    failed_at: optional(time).about('when that run ended; absent after a restart'),
    next_try: optional(time).about('the earliest time of the next run after a failure'),
    left_out: optional(listOf(text)).about('the files that the last successful run has left out; at most 100')
  })).about('set only for the jobs of the contacted server')
})
export type JobView = Infer<typeof jobJson>
