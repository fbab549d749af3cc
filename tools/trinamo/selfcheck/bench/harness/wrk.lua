-- Sends rendered requests, one after another. Arguments: the file with the requests, the token that is replaced by a new one
-- in each request, and the first characters of the new ones.

local requests, sent, run = {}, 0, nil

function init(arguments)
   local file = assert(io.open(arguments[1], "rb"))
   local token = arguments[2]
   run = arguments[3]
   for text in file:read("*a"):gmatch("[^%z]+") do
      local parts = {}
      for part in (text .. token):gmatch("(.-)" .. token) do
         parts[#parts + 1] = part
      end
      requests[#requests + 1] = parts
   end
   file:close()
   started = os.clock() -- a global, which done() reads
end

-- Threads have environments of their own. setup() and done() run in another one.
function setup(thread)
   worker = thread
end

function request()
   local parts = requests[sent % #requests + 1]
   sent = sent + 1
   if parts[2] then
      return table.concat(parts, string.format("%s%07d", run, sent % 1e7))
   end
   return parts[1]
end

function done(summary, latency)
   local failures = summary.errors
   io.stderr:write(string.format(
      '{"requests": %d, "seconds": %f, "p50_ms": %f, "p99_ms": %f, "refused": %d, "lost": %d, "generator_seconds": %f}\n',
      summary.requests, summary.duration / 1e6, latency:percentile(50) / 1e3, latency:percentile(99) / 1e3,
      failures.status, failures.connect + failures.read + failures.write + failures.timeout,
      os.clock() - worker:get("started")))
end
