/**
 * Preloaded into the daemon. Logs the CPU time that the main thread uses between two runs of a 2 ms timer, if it is
 * long. Unlike wall time, this hardly depends on the load of the machine.
 */
let before = process.threadCpuUsage()
setInterval(() => {
  const now = process.threadCpuUsage()
  const ms = (now.user + now.system - before.user - before.system) / 1000
  before = now
  if (ms >= 5) process.stderr.write(`stall ${ms.toFixed(0)} ms\n`)
}, 2).unref()
